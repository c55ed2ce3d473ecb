package verbs

import (
	"cmp"
	"context"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/sys/bounded"
	"parley/internal/sys/tzdb"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/realnet/trust"
)

// This file implements the account-wide notification settings: pause, quiet hours and previews.

const pauseHelp = `Pause notifications on all your devices for a TIME such as 30m, 1h30m or 2d, or
until you run parley resume. You still receive messages. When the pause ends,
you get push notifications for anything that is still unread.`

const quietHelp = `Set daily hours during which none of your devices notify you. When quiet hours
end, you get push notifications for anything that is still unread. Omit the
arguments to show your current quiet hours.

Times use the local time zone, or a ZONE such as Europe/Berlin, and follow
daylight saving time. DAYS such as sat,sun or fri-sun are quiet from midnight to
midnight.

You can change the hours and the days independently. Pass "off" to clear both.`

// notifySettingsJSON is the JSON output for the account-wide notification settings.
type notifySettingsJSON struct {
	V           int      `json:"v"`
	T           string   `json:"t"`
	Paused      bool     `json:"paused"`
	PausedUntil string   `json:"paused_until,omitempty"` // empty if paused until resumed
	QuietFrom   string   `json:"quiet_from,omitempty"`
	QuietTo     string   `json:"quiet_to,omitempty"`
	QuietDays   []string `json:"quiet_days,omitempty"`
	Zone        string   `json:"zone,omitempty"`
	Silent      bool     `json:"silent"` // a pause or quiet hours are in effect now
	Previews    bool     `json:"previews"`
	Keywords    []string `json:"keywords,omitempty"`
	LineMode    string   `json:"line_mode"` // this device's line-mode alert setting
	Push        string   `json:"push"`      // whether the cluster sends push notifications
	Pos         uint64   `json:"pos,omitempty"`
}

func settingsObject(s *cluster.Session, state *replica.NotifyState, now time.Time) notifySettingsJSON {
	n := state.Settings
	o := notifySettingsJSON{V: 1, T: "notifications", Paused: n.PausedUntil > now.UnixMilli(),
		Silent:   cluster.NotifyRulesOf(state).SilentAt(now),
		Previews: !n.HideText, LineMode: cmp.Or(linemode.SavedAlertMethod(s.Profile), "off"), Push: onOff(!state.Off),
		Keywords: chat.SplitKeywords(n.Keywords)}
	if o.Paused && n.PausedUntil != chat.PausedForEver {
		o.PausedUntil = render.TimeJSON(n.PausedUntil)
	}
	if n.HasQuietHours() {
		o.QuietDays = render.QuietDays(n)
		o.Zone = n.Zone
	}
	if n.QuietFrom != n.QuietTo {
		o.QuietFrom = format.TimeOfDay(n.QuietFrom)
		o.QuietTo = format.TimeOfDay(n.QuietTo)
	}
	if state.Unconfirmed && !state.Off {
		o.Push = "unconfirmed"
	}
	return o
}

func onOff(on bool) string {
	if on {
		return "on"
	}
	return "off"
}

// describePause describes how long notifications are paused, or returns "" if they are not.
func describePause(n chat.NotifySettings, now time.Time) string {
	switch {
	case n.PausedUntil == chat.PausedForEver:
		return "until you resume"
	case n.PausedUntil > now.UnixMilli():
		return "until " + format.Clock(n.PausedUntil)
	}
	return ""
}

// describeQuietHours describes the quiet hours, or returns "" if none are set.
func describeQuietHours(n chat.NotifySettings) string {
	if !n.HasQuietHours() {
		return ""
	}
	zone := cmp.Or(n.Zone, time.Time{}.In(time.FixedZone("", n.OffsetMin*60)).Format("UTC-07:00"))
	return render.QuietTimes(n) + " " + safe.Text(zone)
}

// settingChange is a parsed request to show or change one notification setting.
type settingChange struct {
	part chat.NotifyParts
	// set applies the change to the current settings. If set is nil, the setting is only shown.
	set func(n *chat.NotifySettings, now time.Time, getenv func(string) string) error
}

// notifySettingVerb fills in the table entry of a verb that takes the same arguments as a one-shot command and in line
// mode.
func notifySettingVerb(parse func(words []string) (settingChange, error), long string, v verb) verb {
	v.group = groupNotifications
	v.section = linemode.ForNotifications
	if len(v.words) > 0 {
		v.arguments = []argument{argWord}
	}
	v.command = func(a *app.App) *cobra.Command {
		return &cobra.Command{Long: long, RunE: func(cmd *cobra.Command, words []string) error {
			change, err := parse(words)
			if err != nil {
				return err
			}
			return runSingle(cmd.Context(), a, change.job)
		}}
	}
	v.typed = func(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
		change, err := parse(strings.Fields(c.Rest))
		if err != nil {
			return d.Refuse(err)
		}
		return d.Run(change.job)
	}
	return v
}

func (c settingChange) job(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
	state, err := queryNotifyState(ctx, s)
	if err != nil {
		return r, err
	}
	now := time.Now()
	if c.set != nil {
		if err := c.set(&state.Settings, now, s.Getenv); err != nil {
			return r, err
		}
		set := chat.SetNotify{Parts: c.part, Settings: state.Settings}
		if c.part != chat.NotifyKeywords { // they would count towards the daily limit
			set.Settings.Keywords = ""
		}
		reply, err := s.SubmitAndWait(ctx, set, problem.Details{})
		if err != nil {
			return r, err
		}
		r.Pos = uint64(reply.Pos.Index)
	}
	object := settingsObject(s, state, now)
	object.Pos = r.Pos
	r.Add(object, settingSentence(c.part, state.Settings, object, now))
	return r, nil
}

func settingSentence(part chat.NotifyParts, n chat.NotifySettings, o notifySettingsJSON, now time.Time) string {
	switch {
	case part == chat.NotifyPause && o.Paused:
		return "Notifications are paused " + describePause(n, now) + "."
	case part == chat.NotifyPause && o.Silent:
		return "Notifications are not paused, but it is within your quiet hours: " + describeQuietHours(n) + "."
	case part == chat.NotifyPause:
		return "Notifications are not paused."
	case part == chat.NotifyQuiet:
		return "Quiet hours are " + cmp.Or(describeQuietHours(n), "off") + "."
	case part == chat.NotifyKeywords:
		return keywordsSentence(o.Keywords)
	case o.Previews:
		return "Notifications show the text of messages."
	}
	return "Notifications hide the text of messages."
}

// pauseUntil returns the change that pauses notifications until the time that end computes.
func pauseUntil(end func(now time.Time) int64) settingChange {
	return settingChange{chat.NotifyPause, func(n *chat.NotifySettings, now time.Time, _ func(string) string) error {
		n.PausedUntil = end(now)
		return nil
	}}
}

func parsePause(words []string) (settingChange, error) {
	var length trust.Lifetime
	switch text := strings.Join(words, " "); {
	case len(words) == 0:
		return pauseUntil(func(time.Time) int64 { return chat.PausedForEver }), nil
	case text == "off":
		return parseResume(nil)
	case length.Set(text) != nil:
		return settingChange{}, verbUsageError("pause",
			"cannot pause for %.40q: use a duration such as 30m, 2h or 7d, up to %v",
			text, trust.Lifetime(chat.MaxInviteLifeNs))
	}
	return pauseUntil(func(now time.Time) int64 { return now.Add(time.Duration(length)).UnixMilli() }), nil
}

func parseResume(words []string) (settingChange, error) {
	if len(words) > 0 {
		return settingChange{},
			verbUsageError("resume", "resume takes no arguments; it resumes all notifications")
	}
	return pauseUntil(func(time.Time) int64 { return 0 }), nil
}

func parsePreviews(words []string) (settingChange, error) {
	c := settingChange{part: chat.NotifyText}
	switch text := strings.Join(words, " "); text {
	case "":
	case "on", "off":
		c.set = func(n *chat.NotifySettings, _ time.Time, _ func(string) string) error {
			n.HideText = text == "off"
			return nil
		}
	default:
		return c, verbUsageError("previews", "previews must be on or off, not %.40q", text)
	}
	return c, nil
}

const weekday = `(?:sun(?:day)?|mon(?:day)?|tue(?:sday)?|wed(?:nesday)?|thu(?:rsday)?|fri(?:day)?|sat(?:urday)?)`

// quietHoursPattern matches [FROM-TO] [DAYS] [ZONE], each followed by a space. A time may omit its minutes.
var quietHoursPattern = regexp.MustCompile(`(?i)^(?:(\d\d?)(?::(\d\d))? ?[-–] ?(\d\d?)(?::(\d\d))? )?` +
	`((?:` + weekday + `(?:-` + weekday + `)?(?:, ?| ))*)(?:(\S+) )?$`)

// parseDays converts the DAYS matched by quietHoursPattern to a bit set, with Sunday as bit 0.
func parseDays(text string) (days uint8) {
	number := func(name string) int {
		return strings.Index("sun mon tue wed thu fri sat", strings.ToLower(name[:3])) / 4
	}
	for part := range strings.FieldsSeq(strings.ReplaceAll(text, ",", " ")) {
		first, last, _ := strings.Cut(part, "-")
		for i := range (number(cmp.Or(last, first))-number(first)+7)%7 + 1 {
			days |= 1 << ((number(first) + i) % 7)
		}
	}
	return days
}

func parseQuiet(words []string) (settingChange, error) {
	c := settingChange{part: chat.NotifyQuiet}
	text := strings.Join(words, " ")
	switch {
	case len(words) == 0:
		return c, nil
	case text == "off":
		c.set = func(n *chat.NotifySettings, _ time.Time, _ func(string) string) error {
			n.QuietFrom = 0
			n.QuietTo = 0
			n.QuietDays = 0
			n.Zone = ""
			n.OffsetMin = 0
			return nil
		}
		return c, nil
	}
	m := quietHoursPattern.FindStringSubmatch(text + " ")
	if m == nil || m[1]+m[5] == "" {
		return c, verbUsageError("quiet",
			"invalid quiet hours %.60q: use hours (22:00-07:00), days (sat,sun) or both, optionally followed by a time zone, or off", text)
	}
	from, fromExists := minuteOfDay(m[1], m[2])
	to, toExists := minuteOfDay(m[3], m[4])
	_, zoneExists := cluster.LoadZone(m[6])
	switch {
	case !fromExists || !toExists:
		return c, verbUsageError("quiet", "invalid quiet hours %.60q: times must be between 00:00 and 24:00", text)
	case m[1] != "" && from == to:
		return c, verbUsageError("quiet",
			"quiet hours cannot start and end at the same time; for whole days, use day names such as sat,sun")
	case m[6] != "" && !zoneExists:
		return c, verbUsageError("quiet",
			"unknown time zone or day %.60q: use a name such as Europe/Berlin, America/New_York or UTC", m[6])
	}
	c.set = func(n *chat.NotifySettings, now time.Time, getenv func(string) string) error {
		name := m[6]
		if m[1] != "" {
			n.QuietFrom = from
			n.QuietTo = to
		} else if n.QuietFrom != n.QuietTo { // the hours are unchanged, so keep their zone
			name = cmp.Or(name, n.Zone)
		}
		name = cmp.Or(name, machineZone(getenv("TZ"), "/etc"))
		zone, known := cluster.LoadZone(name)
		if !known {
			return verbUsageError("quiet",
				"this machine's time zone could not be detected: add a zone such as Europe/Berlin after the hours")
		}
		n.QuietDays = cmp.Or(parseDays(m[5]), n.QuietDays)
		n.Zone = name
		n.OffsetMin = cluster.OffsetMin(zone, now)
		return nil
	}
	return c, nil
}

// minuteOfDay converts strings of digits to minutes since midnight. It accepts 24:00 as midnight.
func minuteOfDay(hours, minutes string) (_ int, exists bool) {
	const day = 24 * 60
	h, _ := strconv.Atoi(hours)
	m, _ := strconv.Atoi(minutes) // 0 if omitted
	return (h*60 + m) % day, m < 60 && h*60+m <= day
}

// machineZone returns the probable IANA name of the local time zone, which package time doesn't expose. Like that
// package, it checks TZ and then the localtime symlink in the directory etc.
func machineZone(tz, etc string) string {
	name := cmp.Or(strings.TrimPrefix(tz, ":"), etc+"/localtime")
	if !strings.HasPrefix(name, "/") {
		return name
	}
	if zone := tzdb.NameOfFile(name); zone != "" || name != etc+"/localtime" {
		return zone
	}
	// If localtime is a copy instead of a symlink, Debian stores the name in this file.
	data, _ := bounded.ReadFile(etc+"/timezone", bounded.Config)
	return strings.TrimSpace(string(data))
}
