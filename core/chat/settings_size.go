package chat

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"parley/core/chat/internal/chars"
)

// The file settings are sizes, written like 100MiB or off.

const (
	defaultMaxFile = 100 << 20
	maxFileSize    = 1 << 40
	maxFileQuota   = 1 << 50
)

// LargestFile returns the maximum size of a file, in bytes.
func (s Settings) LargestFile() int64 { return cmp.Or(s.MaxFile, defaultMaxFile) }

var sizeUnits = []struct {
	name  string
	bytes int64
}{{"TiB", 1 << 40}, {"TB", 1e12}, {"GiB", 1 << 30}, {"GB", 1e9}, {"MiB", 1 << 20}, {"MB", 1e6}, {"KiB", 1 << 10},
	{"kB", 1e3}, {"B", 1}}

// formatSize formats a size with the largest unit that divides it, or as "off" if it is 0.
func formatSize(bytes int64) string {
	for _, u := range sizeUnits {
		if bytes != 0 && bytes%u.bytes == 0 {
			return fmt.Sprint(bytes/u.bytes, u.name)
		}
	}
	return "off"
}

// parseSize parses "off", or an integer with an optional unit.
func parseSize(text string) (bytes int64, err error) {
	if text == "off" {
		return 0, nil
	}
	unit := int64(1)
	for _, u := range sizeUnits {
		if number, found := strings.CutSuffix(chars.Fold(text), chars.Fold(u.name)); found {
			text = strings.TrimSuffix(number, " ")
			unit = u.bytes
			break
		}
	}
	n, err := strconv.ParseUint(text, 10, 63)
	if err == nil && (n == 0 || int64(n) > maxFileQuota/unit) { // 0 could mean "none allowed" as well as "no limit"
		err = strconv.ErrRange
	}
	return int64(n) * unit, err
}
