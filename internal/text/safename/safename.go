// Package safename converts untrusted names into safe file names.
package safename

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
)

// maxNameBytes is the longest file name that common file systems allow.
const maxNameBytes = 255

// windowsDeviceName matches the names that Windows reserves for devices, with any extension.
var windowsDeviceName = regexp.MustCompile(`(?i)^(con|prn|aux|nul|conin\$|conout\$|(com|lpt)[0-9¹²³]) *(\.|$)`)

// Sanitize sanitises an untrusted file name. The result can't be interpreted as a path, a hidden file, a command-line flag or
// a device. The rules of all operating systems apply, because a local folder may be on another system's disk.
func Sanitize(name string) string {
	name = strings.Map(func(r rune) rune {
		if strings.ContainsRune(`/\:*?"<>|`, r) ||
			unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp, unicode.Bidi_Control) {
			return '_'
		}
		return r
	}, strings.ToValidUTF8(name, "_"))
	name = strings.TrimRight(strings.TrimSpace(name), ". ") // Windows strips trailing dots and spaces
	// Some file systems ignore invisible characters, which could therefore conceal a leading dot.
	name = strings.TrimLeftFunc(name, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) })
	switch {
	case name == "":
		return "file"
	case strings.ContainsAny(name[:1], ".-~"), windowsDeviceName.MatchString(name):
		name = "_" + name
	}
	return Numbered(name, 0)
}

// extension matches the file extension, before which Numbered inserts its number.
var extension = regexp.MustCompile(`(\.tar)?\.[^. ]{1,16}$`)

// Numbered returns the nth alternative for a name: "log.txt", "log (1).txt" and so on. It truncates the result to 255
// bytes.
func Numbered(name string, n int) string {
	end := extension.FindString(name)
	stem := strings.TrimSuffix(name, end)
	if n > 0 {
		end = fmt.Sprintf(" (%d)%s", n, end)
	}
	if len(stem)+len(end) > maxNameBytes {
		stem = strings.ToValidUTF8(stem[:maxNameBytes-len(end)-1], "") + "_"
	}
	return stem + end
}
