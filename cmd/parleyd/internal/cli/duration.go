package cli

import (
	"errors"
	"time"

	"github.com/spf13/pflag"

	"parley/internal/terminal/overview"
	"parley/internal/text/period"
)

// DurationFlag is like pflag's DurationVar, but also accepts days and words (such as 1d or "2 weeks"),
// as the cluster's settings do.
func DurationFlag(flags *pflag.FlagSet, p *time.Duration, name string, value time.Duration, usage string) {
	*p = value
	flags.Var((*duration)(p), name, usage)
}

type duration time.Duration

func (*duration) Type() string { return "duration" }

func (d *duration) String() string {
	if *d == 0 {
		return "0" // pflag omits a default of "0" from the help
	}
	return time.Duration(*d).String()
}

func (d *duration) Set(text string) error {
	parsed, ok := period.Parse(text)
	if !ok {
		return errors.New("expected a duration such as 90s, 30m, 12h or 1d")
	}
	*d = duration(parsed)
	return nil
}

// FormatDuration formats d in words if it is a whole number of days, hours or minutes.
func FormatDuration(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d%day == 0:
		return overview.Count(int64(d/day), "day")
	case d%time.Hour == 0:
		return overview.Count(int64(d/time.Hour), "hour")
	case d%time.Minute == 0:
		return overview.Count(int64(d/time.Minute), "minute")
	}
	return d.String()
}
