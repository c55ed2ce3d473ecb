package chat

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// Set changes a setting, for an administrator or operator. Name and Value are as in State.DescribeSettings.
type Set struct{ Name, Value string }

func (c Set) info() Info {
	info := Info{Kind: 40, Name: "set", Level: Members, From: FromAdmins | FromOperators, Rate: Unlimited}
	l, isLimit := findLimitByName(c.Name)
	if _, forTeam := teamSettingNamed(c.Name); isLimit || forTeam || isPushSetting(c.Name) {
		info.Level = max(l.level(), teamSettingLevel(c.Name))
	}
	if t := textSettingNamed(c.Name); t != nil {
		info.Level = t.level
	}
	if c.Name == backupRecipientName {
		info.Level = Upkeep
	}
	return info
}

// Check returns an error if the cluster would reject the command.
func (c Set) Check() (err error) {
	if l, ok := findLimitByName(c.Name); ok {
		_, err = l.parse(c.Value)
	} else if t := textSettingNamed(c.Name); t != nil {
		err = t.check(c.Value)
	} else if c.Name == backupRecipientName {
		err = checkBackupRecipient(c.Value)
	} else if isPushSetting(c.Name) {
		_, err = WebPush{}.with(c.Name, c.Value)
	} else {
		_, err = DefaultSettings().With(c.Name, c.Value)
	}
	return err
}

// ChangesWriteLimit reports whether the command changes one of the limits that apply only while rate limiting is on,
// that is, while Settings.SendPerSec is not 0.
func (c Set) ChangesWriteLimit() bool {
	l, ok := findLimitByName(c.Name)
	return ok && limitRules[l].onWriting
}

func (c Set) fields(v *codec.Visitor) Command {
	v.Text(&c.Name, &c.Value)
	return c
}

func (c Set) apply(s *State, x execution) {
	if c.Name == backupRecipientName {
		x.out.Result.Code = s.setBackupRecipient(x, c.Value)
		return
	}
	if isPushSetting(c.Name) {
		x.out.Result.Code = s.notifications.setWebPush(x, c)
		return
	}
	// Only operators may change these settings. Below its feature level a setting does not exist, so the result
	// must then be BadSetting instead.
	isForOperators := c.Name == takeBackName || c.Name == editName || c.Name == ContinuousBackupName
	if t := textSettingNamed(c.Name); t != nil {
		isForOperators = t.isForOperators && x.at.Level >= t.level
	}
	if isForOperators && x.device != nil && x.at.Level >= teamSettingLevel(c.Name) {
		x.out.Result.Code = NotAllowed
		return
	}
	before := s.settings.UnsendAlways
	s.set(x.at, c, x.out)
	if x.out.Result.Code == OK {
		s.recordChosenSetting(c.Name)
		s.stopExpectingOffSiteBackup(x, c)
	}
	x.out.ErasedChanged = s.settings.UnsendAlways != before
}

func (c Set) audit(*Outcome) string { return "set " + c.Name + " to " + c.Value }

// BadSetting means that the setting does not exist or the value is invalid.
// Rejected: run `parley settings` or `parleyd set` to list the settings and their allowed values.
const BadSetting Code = "E_BAD_SETTING"

// Setting is the display form of one setting.
type Setting struct {
	Name    string `json:"name"`
	Value   string `json:"value"`
	Allowed string `json:"allowed"`
	Meaning string `json:"meaning"`
}

// settingOption maps a user-facing setting name to fields of Settings. Its value is either one of a list of words or a
// number. Names and ranges determine the result of an entry, so changing them needs a new feature level.
type settingOption struct {
	name, meaning string

	// allowedValues lists the allowed values of an enumerated setting. Choosing words[0] clears all flags, and words[i]
	// sets only flags[i-1].
	allowedValues []string
	flags         []*bool

	number       setting
	unit         int64 // stored value per displayed unit
	defaultValue int64 // the value that a stored 0 means
	isPeriod     bool  // the number is in seconds, formatted like 6h or off
	isSize       bool  // the number is in bytes, formatted like 100MiB or off
}

// minLeaseNs covers two renewal intervals, so that a connected device keeps its lease.
const minLeaseNs = 2 * RenewNs

func (s *Settings) options() []settingOption {
	stored := s.list()
	number := func(name, row, meaning string) settingOption {
		i := slices.IndexFunc(stored, func(f setting) bool { return f.name == row })
		return settingOption{name: name, meaning: meaning, number: stored[i], unit: 1}
	}
	lease := number("lease", "lease_ns",
		"seconds for which a device still counts as in use after its last command or connection")
	lease.unit = second
	lease.number.min = minLeaseNs
	return append([]settingOption{
		{name: "auth", meaning: "whether a login needs a password; fixed", allowedValues: []string{"password", "open"},
			flags: []*bool{&s.OpenAuth}},
		{name: "login-policy", meaning: "whether an account uses one device at a time, or several",
			allowedValues: []string{"exclusive", "multi"}, flags: []*bool{&s.MultiLogin}},
		{name: "registration", meaning: "who can sign up: anybody, people with an invite, or nobody",
			allowedValues: []string{"open", "invite", "closed"}, flags: []*bool{&s.InviteOnly, &s.ClosedRegistration}},
		number("send-rate", "send_per_sec", "messages that one account may send per second; 0 means no limit"),
		number("send-burst", "send_burst",
			"messages that one account may send at once, before send-rate slows it down"),
		number("max-body", "max_body", "bytes that the text of a message may have"),
		number("max-queue", "max_queue", "messages and other events that may wait for one account"),
		number("max-devices", "max_devices", "devices on which one account may be logged in"),
		number("page-accounts", "page_accounts", "names that a server sends in one answer"),
		number("page-messages", "page_messages", "messages that a server sends in one answer"),
		lease,
	}, s.teamOptions()...)
}

func (o *settingOption) describe() Setting {
	d := Setting{Name: o.name, Meaning: o.meaning}
	if last := len(o.allowedValues) - 1; last > 0 {
		d.Value = o.allowedValues[1+slices.IndexFunc(o.flags, func(f *bool) bool { return *f })]
		d.Allowed = strings.Join(o.allowedValues[:last], ", ") + " or " + o.allowedValues[last]
	} else if o.isPeriod && o.defaultValue != 0 {
		d.Value = formatPeriod(cmp.Or(o.number.value(), o.defaultValue))
		d.Allowed = formatPeriod(o.number.min) + " to " + formatPeriod(o.number.max)
	} else if o.isPeriod {
		d.Value = formatPeriod(o.number.value())
		d.Allowed = "off or " + formatPeriod(max(1, o.number.min)) + " to " + formatPeriod(o.number.max)
	} else if o.isSize {
		d.Value = formatSize(cmp.Or(o.number.value(), o.defaultValue))
		d.Allowed = "1B to " + formatSize(o.number.max)
		if o.number.min == 0 {
			d.Allowed = "off or " + d.Allowed
		}
	} else {
		d.Value = strconv.FormatInt(cmp.Or(o.number.value(), o.defaultValue)/o.unit, 10)
		d.Allowed = fmt.Sprintf("%d to %d", o.number.min/o.unit, o.number.max/o.unit)
	}
	return d
}

// set stores a value if it is valid, and reports whether it was.
func (o *settingOption) set(value string) bool {
	if chosen := slices.Index(o.allowedValues, value); chosen >= 0 {
		for i, flag := range o.flags {
			*flag = i+1 == chosen
		}
		return true
	}
	n, err := strconv.ParseInt(value, 10, 64)
	if o.isPeriod {
		n, err = parsePeriod(value)
	} else if o.isSize {
		n, err = parseSize(value)
	}
	if o.allowedValues != nil || err != nil {
		return false
	}
	turnsOff := o.isPeriod && n == 0 && o.defaultValue == 0
	if (n < o.number.min/o.unit && !turnsOff) || n > o.number.max/o.unit {
		return false
	}
	o.number.set(n * o.unit)
	return true
}

// Describe returns the settings in display form.
func (s Settings) Describe() (list []Setting) {
	for _, o := range s.options() {
		list = append(list, o.describe())
	}
	return list
}

// With returns the settings with one of them changed. The error depends only on name and value.
func (s Settings) With(name, value string) (Settings, error) {
	options := s.options()
	switch i := slices.IndexFunc(options, func(o settingOption) bool { return o.name == name }); {
	case i < 0:
		return s, fmt.Errorf("unknown setting %.40q", name)
	case name == "auth":
		return s, errors.New("auth is fixed when a cluster is made: accounts of an open cluster have no passwords")
	case !options[i].set(value):
		return s, fmt.Errorf("invalid value %.40q for %s; expected %s", value, name, options[i].describe().Allowed)
	}
	return s, nil
}

// LongestBody returns the highest MaxBody that was ever in effect. Reads must reserve memory for messages of that size.
func (s *State) LongestBody() int { return max(s.longestBody, s.settings.MaxBody) }

// set changes a setting, and adjusts any state that the new value does not allow.
func (s *State) set(at Stamp, c Set, out *Outcome) {
	if l, ok := findLimitByName(c.Name); ok && at.Level >= l.level() {
		out.Result.Code = s.setLimit(l, c.Value)
		return
	}
	if id, ok := teamSettingNamed(c.Name); ok {
		out.Result.Code = s.setTeamSetting(at, id, c)
		return
	}
	if t := textSettingNamed(c.Name); t != nil {
		out.Result.Code = t.set(s, at, c.Value)
		return
	}
	was := s.settings
	next, err := was.With(c.Name, c.Value)
	if err != nil {
		out.Result.Code = BadSetting
		return
	}
	if next.MaxBody < was.MaxBody {
		s.longestBody = s.LongestBody()
		s.change(settingRow(longestBodyName, int64(s.longestBody)))
	}
	s.settings = next
	for _, r := range listedRows(next) {
		s.change(r)
	}
	if next.InviteOnly != was.InviteOnly {
		s.change(settingRow(inviteOnlyName, setting{flag: &next.InviteOnly}.value()))
	}
	for _, a := range s.byKey {
		switch {
		case next.MultiLogin && !was.MultiLogin:
			s.switchToMultiLogin(a, out)
		case was.MultiLogin && !next.MultiLogin && len(a.devices) > 1:
			s.fenceAllDevices(a, out)
		case next.MaxQueue > was.MaxQueue:
			s.catchUp(at, a, out)
		}
	}
	for d := s.leases.last; d != nil && d.lease.until > at.Time+next.LeaseNs; d = d.lease.prev {
		d.lease.until = at.Time + next.LeaseNs
		s.touchMailbox(d.owner)
	}
}

// switchToMultiLogin migrates an account to the login policy multi, where each device has its own cursor and none is
// fenced. It signs out fenced devices, because a device that was taken over must not return without the password.
func (s *State) switchToMultiLogin(a *account, out *Outcome) {
	for _, d := range slices.Clone(a.devices) {
		if d.epoch != a.epoch {
			s.remove(d, out)
			continue
		}
		d.cursor = a.cursor
		s.touchDevice(d)
	}
}

// fenceAllDevices locks out all of an account's devices when the login policy changes to exclusive (one device at a
// time). The user then chooses a device by signing in on it.
func (s *State) fenceAllDevices(a *account, out *Outcome) {
	for _, d := range a.devices {
		s.release(d)
		out.Endings = append(out.Endings, Ending{Device: d.id, Reason: TakenOver, By: "a change of the login policy"})
	}
	a.epoch++
	s.touch(a)
}

// Some settings have a stored default that suits only a trial on one machine, such as open registration and no backups.
// A server that is reachable from a network overrides those values unless someone has set them explicitly. From feature
// level 13 on, the state records which settings were set explicitly.

// choosableSettings lists the settings for which the state records whether they were set explicitly. Rows refer to them
// by position, so only append.
var choosableSettings = []string{"registration", "backup-every", "login-policy", "min-password", "hide-names", "guest-daily-files"}

// choosableAtLevel13 is how many of choosableSettings are recorded below feature level 14.
const choosableAtLevel13 = 2

// chosenSetting is the position in choosableSettings of a setting that an administrator or operator has set.
type chosenSetting struct{ id int }

// IsExplicitlySet reports whether one of choosableSettings was set at a feature level that records it.
func (s *State) IsExplicitlySet(name string) bool {
	id := slices.Index(choosableSettings, name)
	_, found := findRow(s.chosen, chosenSetting{id}.key())
	return id >= 0 && found
}

func (s *State) recordChosenSetting(name string) {
	id := slices.Index(choosableSettings, name)
	isRecorded := s.level >= LevelMoreChosenSettings || (s.level >= levelChosenSettings && id < choosableAtLevel13)
	if id >= 0 && isRecorded {
		putRow(s, &s.chosen, chosenSetting{id})
	}
}

func (v *chosenSetting) columns(c *columnVisitor) { c.number("setting", &v.id) }

func (v chosenSetting) key() rowKey  { return rowKey{uint64(v.id)} }
func (v chosenSetting) row() row.Row { return rowOf(chosenSettingTable, &v) }

var chosenSettingTable = &row.Table{
	Name: "chosen_setting", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(chosenSetting)),
}

var chosenSettingState = unownedRowSetTable(chosenSettingTable, Level13,
	func(s *State) *rowSet[chosenSetting] { return &s.chosen },
	validatingDecoder(func(_ *State, v chosenSetting) bool { return 0 <= v.id && v.id < len(choosableSettings) })).onRestore(restoresAsInBackup)

// Take updates the settings from a stored row, ignoring rows that contain no setting. Applying all rows of a store to
// the zero value yields the store's settings.
func (s *Settings) Take(r row.Row) {
	if r.Table == teamSettingTable {
		_ = s.loadTeamSetting(r.Values) // Load rejects a bad row
	}
	if r.Table != settingTable {
		return
	}
	list := append(s.list(), setting{name: inviteOnlyName, flag: &s.InviteOnly})
	if i := slices.IndexFunc(list, func(f setting) bool { return f.name == settingName(r) }); i >= 0 {
		list[i].set(settingValue(r))
	}
}
