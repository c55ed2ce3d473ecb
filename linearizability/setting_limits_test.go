package linearizability

import "testing"

// Once a history has set a setting, its refusals need their cause.
func TestRefusalsOfSettings(t *testing.T) {
	const (
		closed = "operator admin set registration=closed = @20;"
		invite = "operator admin set registration=invite = @20;"
		short  = "operator admin set max-body=3 = @20;"
		daily  = "operator admin set daily-bytes=200 = @20;"
		wrote  = daily + "d1 send bob m1 = 11,12#1 @21;"
	)
	judgeAnswers(t, [][3]string{
		{closed + "d3 signup cat", "! E_REGISTRATION_CLOSED", "= 99"},
		{closed + "d3 signup bob", "! E_REGISTRATION_CLOSED", "! E_NAME_TAKEN"},
		{closed + "operator admin set registration=open = @21; d3 signup cat", "= 99", "! E_REGISTRATION_CLOSED"},
		{invite + "d3 signup cat", "! E_INVITE_NEEDED", "! E_REGISTRATION_CLOSED"},
		{"operator admin set registration=open = @20; d3 signup cat", "= 99", "! E_INVITE_NEEDED"},

		{short + "d1 send bob abc", "= 11,12#1", "! E_TOO_LARGE"},
		{short + "d1 send bob abcd", "! E_TOO_LARGE", "= 11,12#1"},
		{short + "d1 send eve abcd", "! E_NO_SUCH_USER", "! E_TOO_LARGE"},
		{publicRoom + short + "d1 room send #ops body=abcd", "! E_TOO_LARGE", "= 13#3"},
		{publicRoom + short + "d1 room send #ops body=abcd root=2", "! E_TOO_LARGE", "= 13#3"},
		{publicRoom + short + "d1 room edit #ops seq=2 body=abcd", "! E_TOO_LARGE", "= 13#2"},
		{catAndDan + short + "d1 room send to=bob,cat body=abcd", "! E_TOO_LARGE", "= 99#1"},

		{daily + "d1 send bob x", "= 11,12#1", "! E_DAILY_LIMIT"},
		{wrote + "d1 send bob x", "! E_DAILY_LIMIT", "= 11,12#3"},
		{wrote + "d2 send ann x", "= 11,12#2", "! E_DAILY_LIMIT"},
		{wrote + "operator admin set daily-bytes=9000 = @22; d1 send bob x", "= 11,12#2", "! E_DAILY_LIMIT"},
		{wrote + "operator admin set send-rate=0 = @22; d1 send bob x", "= 11,12#2", "! E_DAILY_LIMIT"},
	})
}

// An item counts against the daily limit when it is made or changed, and when it is delivered. Only one that repeats
// has no bound.
func TestDailyLimitWithItems(t *testing.T) {
	const (
		repeats = "d1 room remind-me body=r1 repeats = seq=20 @20;"
		putOff  = "d1 room put-off seq=20 = seq=20 @21;"
	)
	for _, c := range []struct {
		calls, limit string
		want         Verdict
	}{
		{forBob, "700", Pass}, {forBob, "1000", Illegal},
		{forBob + changed, "1400", Pass}, {forBob + changed, "2000", Illegal},
		{forAnn + putOff, "5000", Pass}, {forAnn + putOff, "9000", Illegal},
		{forBob + cancelled, "1000", Illegal},
		{forBob + "operator room deliver seq=20 conv=11,12 body=s1 = 25#1 @25;", "1000", Illegal},
		{repeats, "1000000", Pass},
		{forAnn + "d1 room change-time seq=20 repeats = seq=20 @21;", "1000000", Pass},
	} {
		limit := "phase whole; operator admin set daily-bytes=" + c.limit + " = @19;"
		judgeBothWays(t, limit+c.calls+"d1 send bob x ! E_DAILY_LIMIT @99", c.want, "")
	}
}

// A cluster may be founded with any value, so before its setting is set a refusal is not judged.
func TestRefusalOfUnknownSettingIsNotJudged(t *testing.T) {
	for _, text := range []string{
		"d3 signup cat ! E_REGISTRATION_CLOSED", "d1 send bob x ! E_TOO_LARGE", "d1 send bob x ! E_DAILY_LIMIT",
	} {
		judgeBothWays(t, "phase whole;"+text+" @13", Unknown, RuleVacuous)
	}
}

// A history that is not whole may lack a later change of a setting, such as one from a browser.
func TestUnrecordedChangeOfSettingIsBelieved(t *testing.T) {
	for text, want := range map[string]Verdict{
		"registration=closed = @20; d3 signup cat = 99":                  Pass,
		"registration=open = @20; d3 signup cat ! E_REGISTRATION_CLOSED": Unknown,
		"max-body=3 = @20; d1 send bob abcd = 11,12#1":                   Pass,
		"max-body=9 = @20; d1 send bob abcd ! E_TOO_LARGE":               Unknown,
		"daily-bytes=9000 = @20; d1 send bob x ! E_DAILY_LIMIT":          Unknown,
	} {
		judgeBothWays(t, "operator admin set "+text+" @99", want, "")
		judgeBothWays(t, "phase whole; operator admin set "+text+" @99", Illegal, "")
	}
}
