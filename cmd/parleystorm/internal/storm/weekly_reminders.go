//go:build linux && (slow || nightly)

package storm

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"parley/core/chat"
	"parley/internal/sys/tzdb"
	lin "parley/linearizability"
	"parley/realnet"
	"parley/realnet/recording"
)

const weeklyZone = "Europe/Berlin" // summer time begins on 28 March 2027, when 2:00 becomes 3:00

// weeklyReminders maps the text of each reminder in #general to its schedule.
var weeklyReminders = map[string]chat.Repeat{
	"sunday": {Zone: weeklyZone, Minute: 2*60 + 30, Days: 1 << time.Sunday},
	"monday": {Zone: weeklyZone, Minute: 9 * 60, Days: 1 << time.Monday},
}

// expectedReminders lists when each reminder must be delivered. Its fault, if any, begins just before that time and
// ends when the cluster stops.
var expectedReminders = []struct {
	text, local string
	fault       func(c *virtualCluster, leader *server, at time.Time) error
}{
	{"sunday", "2027-03-21 02:30 +0100", nil},
	{"monday", "2027-03-22 09:00 +0100", func(c *virtualCluster, leader *server, _ time.Time) error {
		c.logStep("  the clock of %v, the leader, is an hour ahead", leader)
		c.machineByServer[leader].clockSkewMs.Store(time.Hour.Milliseconds())
		return nil
	}},
	{"sunday", "2027-03-28 03:00 +0200", nil}, // that day has no 2:30
	{"monday", "2027-03-29 09:00 +0200", func(c *virtualCluster, leader *server, at time.Time) error {
		time.Sleep(time.Until(at) + time.Millisecond) // the leader has just asked for its peers' clocks
		c.logStep("  %v, the leader, is killed", leader)
		return c.signalAndWait(syscall.SIGKILL, leader)
	}},
	{"sunday", "2027-04-04 02:30 +0200", nil},
	{"monday", "2027-04-05 09:00 +0200", nil},
}

const (
	localLayout = "2006-01-02 15:04 -0700"
	// awakeFor is how long the cluster runs before and after each reminder. It is short, because an idle hour would
	// cost a minute of CPU time.
	awakeFor = 15 * time.Second
	// startsWithin is enough for a stopped cluster to elect a leader.
	startsWithin = 10 * time.Second
)

// WeeklyReminderPlan checks weekly reminders across the change to summer time. The weeks pass while the servers are
// stopped.
func WeeklyReminderPlan() Plan {
	return Plan{linkDelay: time.Millisecond, syncTime: time.Millisecond, purgeAfter: 30 * time.Second,
		script: (*virtualCluster).runWeeklyReminderScript, startTime: time.Date(2027, 3, 20, 12, 0, 0, 0, time.UTC),
		scriptDuration: 17 * 24 * time.Hour}
}

func (c *virtualCluster) runWeeklyReminderScript() error {
	c.Patience = recoverWithin
	c.pollInterval = 250 * time.Millisecond
	zone, err := tzdb.Load(weeklyZone)
	if err != nil {
		return notRunError{err}
	}
	if err := c.bootstrap(openInitArgs); err != nil {
		return err
	}
	file, err := os.Create(filepath.Join(c.dir, HistoryName))
	if err != nil {
		return notRunError{err}
	}
	recorder := recording.New(file, lin.LoginExclusive, "")
	defer recorder.Close() // the linearizability checker rejects an incomplete history
	recorder.Phase(lin.PhaseWhole)
	c.team = newTeam(c.ctx, nil, c.fail)
	c.team.record = recorder.Observe
	c.team.configureClient = c.configureVirtualClient
	if err := c.runAsNewUser("bob", func(p *person) { p.setWeeklyReminders(zone) }); err != nil {
		return err
	}
	for _, o := range expectedReminders {
		at, _ := time.Parse(localLayout, o.local) // an invalid time fails the final check
		if err := c.runClusterAround(at, o.fault); err != nil {
			return err
		}
	}
	return c.runAsNewUser("cat", func(p *person) { c.checkWeeklyReminders(p, zone) })
}

// runAsNewUser signs up a new user, calls do and closes the user's client.
func (c *virtualCluster) runAsNewUser(name string, do func(*person)) error {
	keys, err := realnet.ReadKeys(c.servers[0].dir)
	if err != nil {
		return err
	}
	p, err := c.team.newPerson(name, keys, c.team.record)
	if err != nil {
		return err
	}
	defer p.client.Close() // can't fail without an outbox file
	p.signUp()
	do(p)
	return c.check()
}

func (p *person) setWeeklyReminders(zone *time.Location) {
	offsetSec := func(date int64) int {
		_, seconds := time.UnixMilli(date).In(zone).Zone()
		return seconds
	}
	for text, repeat := range weeklyReminders {
		due := repeat.Next(time.Now().UnixMilli(), offsetSec)
		if !p.do(chat.Schedule{Kind: chat.Reminder, To: chat.General, Body: text, Due: due, Repeat: repeat}) {
			p.failf("the reminder %s is refused", text)
		}
	}
}

// runClusterAround stops the cluster until shortly before a time, and lets it run until shortly after.
func (c *virtualCluster) runClusterAround(at time.Time, fault func(*virtualCluster, *server, time.Time) error) error {
	restart, err := c.stopServers(syscall.SIGTERM, c.servers...)
	if err != nil {
		return err
	}
	for _, m := range c.machineByServer {
		m.clockSkewMs.Store(0)
	}
	c.watchdog.Sleep(time.Until(at) - awakeFor - startsWithin)
	if err := restart(); err != nil {
		return err
	}
	time.Sleep(startsWithin)
	leader, err := c.leader()
	c.logStep("the cluster runs on %s", at.Format("Monday 2 January"))
	if err == nil && fault != nil {
		err = fault(c, leader, at)
	}
	if err != nil {
		return err
	}
	return c.pause(time.Until(at) + awakeFor)
}

// checkWeeklyReminders requires exactly one message for each expected reminder, dated in the expected minute.
func (c *virtualCluster) checkWeeklyReminders(p *person, zone *time.Location) {
	var got, want []string
	for m := range p.generalMessagesAfter(0) {
		date := time.UnixMilli(m.Date).In(zone)
		got = append(got, fmt.Sprintf("%s at %s", m.Body, date.Format(localLayout)))
		c.printStat("reminder", "%s  %s", date.Format("Mon 2 Jan 15:04:05.000 MST"), m.Body)
	}
	for _, o := range expectedReminders {
		want = append(want, fmt.Sprintf("Reminder: %s at %s", o.text, o.local))
	}
	if !slices.Equal(got, want) {
		p.failf("the weekly reminders came at other local times:\n  %q\nand not\n  %q", got, want)
	}
}
