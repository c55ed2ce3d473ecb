package e2e

import (
	"testing"

	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
)

// A reminder's time can follow its text, name a zone and skip weeks. A status can end today.
func TestEverydayPhrases(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.schedules("remind me to water the plants in 1.5 hours", anyTime+"  reminder: water the plants\n")
	p.schedules("remind every monday to friday at 9:45 stand-up --zone UTC", "every weekday at 09:45, .*: stand-up\n")
	p.schedules("remind friday at 4:30 early", `Fri .* 04:30 `) // a script is not asked
	p.schedules("remind me to renew every 25 january --zone UTC", "every year on 25 January at 09:00")
	sprint := p.schedules("remind #ops to plan every other tuesday 10:00 Europe/Lisbon",
		`every 2 weeks on tue at 10:00, next on Tue .* 10:00 \(Europe/Lisbon\)  reminder for #ops: plan\n`)
	p.schedules("me --status away --until today", `.* 00:00 .*end of your status: away`)
	p.stdin = "\\remind me to stretch tomorrow evening\n"
	p.play([]step{
		{"ada", 0, "", `18:00 .*reminder: stretch\n`},
		{"ada", 0, "later --json", `"zone":"Europe/Lisbon","days":\["tue"\],"every_weeks":2}`},
		{"ada", 0, "later --json", `"month_day":25,"every_months":12,"month":1}`},
		{"ada", 0, "later move " + sprint + " every 3 weeks on fri --zone UTC", "every 3 weeks on fri"},
		// A script gets the same time zone and the same errors as a terminal.
		{"ada", 0, "later move " + sprint + " every monday 9:30 --zone Asia/Tokyo", "Asia/Tokyo"},
		{"ada", 0, "later move " + sprint + " every monday 9:45 --json", `"zone":"Asia/Tokyo"`},
		{"ada", exit.Data, "remind tomorrow at five plants", "ambiguous"},
		{"ada", exit.Data, "remind tomorrow EOD report", "TIME -- TEXT"},
	})
}
