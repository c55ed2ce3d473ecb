package cli

import (
	"errors"
	"strconv"
	"strings"

	"parley/internal/text/textformat"
)

// Size is a number of bytes as people write it: 64MiB, 512KiB, 0. It is a pflag.Value.
type Size int64

var units = []struct {
	name  string
	bytes Size
}{{"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"", 1}}

// String returns the size in a form that Set reads.
func (b Size) String() string {
	for _, u := range units {
		if b != 0 && b%u.bytes == 0 {
			return strconv.FormatInt(int64(b/u.bytes), 10) + u.name
		}
	}
	return "0"
}

// Rounded is b with as many digits as people read.
func (b Size) Rounded() string { return textformat.Bytes(int64(b)) }

// Set reads a size such as 64MiB.
func (b *Size) Set(text string) error {
	for _, u := range units {
		number, ok := strings.CutSuffix(text, u.name)
		if !ok {
			continue
		}
		n, err := strconv.ParseInt(strings.TrimSpace(number), 10, 64)
		if err != nil || n < 0 || n > 1<<50/int64(u.bytes) {
			break
		}
		*b = Size(n) * u.bytes
		return nil
	}
	return errors.New("expected a size such as 64MiB, 512KiB or 0")
}

// Type names the value in the help.
func (b *Size) Type() string { return "size" }
