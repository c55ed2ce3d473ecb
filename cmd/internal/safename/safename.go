// Package safename converts untrusted names into safe file names.
package safename

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
)

// maxName is how many bytes a name may have on common file systems.
const maxName = 255

// device matches the names that Windows takes for a device, whatever their extension.
var device = regexp.MustCompile(`(?i)^(con|prn|aux|nul|conin\$|conout\$|(com|lpt)[0-9¹²³]) *(\.|$)`)

// Of makes a name that somebody else chose fit for a disk. The result is no path, no hidden file, no flag of a command
// and no device. The rules are those of all systems together, because a folder here may be on another system's disk.
func Of(name string) string {
	name = strings.Map(func(r rune) rune {
		if strings.ContainsRune(`/\:*?"<>|`, r) ||
			unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp, unicode.Bidi_Control) {
			return '_'
		}
		return r
	}, strings.ToValidUTF8(name, "_"))
	name = strings.TrimRight(strings.TrimSpace(name), ". ") // Windows drops these
	// Some file systems ignore invisible characters, which thus would hide a leading dot.
	name = strings.TrimLeftFunc(name, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) })
	switch {
	case name == "":
		return "file"
	case strings.ContainsAny(name[:1], ".-~"), device.MatchString(name):
		name = "_" + name
	}
	return Numbered(name, 0)
}

// extension matches what a number goes in front of.
var extension = regexp.MustCompile(`(\.tar)?\.[^. ]{1,16}$`)

// Numbered is the n-th choice for a name: "log.txt", "log (1).txt" and so on. It is shortened to fit.
func Numbered(name string, n int) string {
	end := extension.FindString(name)
	stem := strings.TrimSuffix(name, end)
	if n > 0 {
		end = fmt.Sprintf(" (%d)%s", n, end)
	}
	if len(stem)+len(end) > maxName {
		stem = strings.ToValidUTF8(stem[:maxName-len(end)-1], "") + "_"
	}
	return stem + end
}
