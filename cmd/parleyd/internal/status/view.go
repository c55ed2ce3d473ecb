package status

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/internal/health"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// View is the cluster's status as seen from this machine.
type View struct {
	Version int          `json:"v"`
	Cluster string       `json:"cluster"`
	ID      string       `json:"cluster_id"`
	Up      int          `json:"up"`
	Size    int          `json:"size"`
	Leader  string       `json:"leader"` // empty unless a majority follows a leader
	Term    uint64       `json:"term"`
	LeadsMs int64        `json:"leader_for_ms"`
	Index   uint64       `json:"index"`
	Auth    string       `json:"auth"`
	Login   string       `json:"login_policy"`
	Health  string       `json:"health"` // "ok", "degraded" or "no majority"
	Members []MemberView `json:"members"`
	Wrong   []string     `json:"problems"`
	Level   uint32       `json:"feature_level"` // the active feature level
	// Older lists the servers that don't support the newest feature level that another server supports, or haven't
	// reported their level yet.
	Older []string `json:"older"`
	// AutoUpgrade says when the feature level will rise. It is nil unless all servers are up and ready for a new level.
	AutoUpgrade *autoUpgradeView `json:"auto_upgrade,omitempty"`

	// LeaderUnreachable means that this machine can't reach the leader, but its followers confirm that it leads.
	LeaderUnreachable bool `json:"leader_unreachable,omitempty"`

	Verdict verdictView `json:"verdict"`

	// MachineLoss says what would be lost with one machine. It is nil unless the cluster accepts messages.
	MachineLoss *machineLossView `json:"machine_loss,omitempty"`

	// TLSErrors repeats the problems that concern encryption between servers.
	TLSErrors []string `json:"tls_errors,omitempty"`

	Files *filesView `json:"files,omitempty"`

	WebPush *pushView `json:"web_push,omitempty"`

	Erasure *erasureView `json:"erasure,omitempty"`

	Scheduled *scheduledView `json:"scheduled,omitempty"`

	Mail *mailView `json:"mail,omitempty"`

	Pages []webAppView `json:"pages,omitempty"`

	// NoAdministrator is true if no administrator can sign in. That doesn't count as a problem, because it may be
	// intentional.
	NoAdministrator bool `json:"no_administrator,omitempty"`

	// StrandedPasskeys describes passkeys that no longer work because the web app's name changed. That doesn't count as
	// a problem, because only their owners can replace them.
	StrandedPasskeys string `json:"stranded_passkeys,omitempty"`

	siteView

	// Copies lists clones of servers that were started alongside the original. They don't count as problems, because
	// the cluster is healthy and the clone may have been stopped.
	Copies []clonedServerView `json:"copies,omitempty"`

	// Rollbacks lists the accounts whose devices report that the cluster has lost history. They don't count as
	// problems, because a device's report may be false.
	Rollbacks      []rollbackView    `json:"rollback_reports,omitempty"`
	topicByProblem map[string]string // maps the text of each member's problem to its topic
	healthVerdict  health.Verdict
	ifNobody       string // hint to show if no server responds; may be empty

	dir          cli.ServerDir // used to complete the commands in hints
	self         raft.ID       // the server in dir; 0 if unknown
	onScreen     bool          // output goes to a terminal, which gets a more compact layout
	verbose      bool          // a terminal shows every detail, even if the cluster is healthy
	sharesScreen bool          // the final error appears below the verdict
}

// MemberView is one server in a View.
type MemberView struct {
	ID       string `json:"id"`
	Address  string `json:"address"`
	Role     string `json:"role"`
	State    string `json:"state"`
	Term     uint64 `json:"term"`
	Applied  uint64 `json:"applied"`
	Durable  uint64 `json:"durable"`
	Commit   uint64 `json:"commit"`
	Behind   uint64 `json:"behind"`
	FsyncUs  uint64 `json:"fsync_p99_us"`
	Digest   string `json:"digest"`
	Agrees   string `json:"digest_state"` // "ok", "differs", or empty if no other server is at this index
	Build    string `json:"version"`
	Boot     uint64 `json:"boot"`
	UptimeMs int64  `json:"uptime_ms"`
	Feeds    uint64 `json:"feeds"`
	Accounts uint64 `json:"accounts"`
	Sessions uint64 `json:"sessions"`
	Free     int64  `json:"free_bytes"` // free disk space, excluding the ballast file; 0 if unknown
	// Space is "ok", "short" (as leader, it rejects messages) or "full" (it stores nothing new).
	Space string `json:"space"`

	Quarantine string `json:"quarantine,omitempty"`    // why it is fetching all its data again
	Mending    string `json:"mending,omitempty"`       // why it is fetching parts of its log again
	Aside      bool   `json:"before_repair,omitempty"` // its directory has a copy from before a repair

	Key          string   `json:"key,omitempty"`
	ClearClients []string `json:"clear_clients,omitempty"` // remote clients that connect to it without TLS

	InsteadOf  string `json:"instead_of,omitempty"`  // the voter that this learner replaces
	NeverHeard bool   `json:"never_heard,omitempty"` // no responding server has ever heard from it
	HeardMs    int64  `json:"heard_ms,omitempty"`    // for a server that is down, the time since it was last heard from

	Backups         *backupView  `json:"backups,omitempty"`
	LeftoverBackups []string     `json:"leftover_backups,omitempty"` // backups in folders that it no longer uses
	Files           *memberFiles `json:"files,omitempty"`

	Tasks      []taskView  `json:"tasks,omitempty"`
	IndexBuild *indexBuild `json:"index_build,omitempty"`

	Erasure *memberErasure `json:"erasure,omitempty"`

	Warnings []string `json:"warnings,omitempty"` // the server's own warnings; each also appears in View.Wrong

	// Clock offset from this machine, beyond round-trip uncertainty.
	ClockAheadMs int64 `json:"clock_ahead_ms,omitempty"`
	// DetailsHidden means that the server withheld version, feeds, accounts, sessions and free_bytes.
	DetailsHidden bool `json:"details_hidden,omitempty"`

	PaceLargeRooms bool `json:"pace_large_rooms,omitempty"`

	StalledMs int64 `json:"stalled_ms,omitempty"` // how long its disk has been unresponsive; it can't serve meanwhile
	// SlowDisk means that its syncs take over a second. That doesn't count as a problem, because it still serves.
	SlowDisk bool `json:"slow_disk,omitempty"`

	// newestLevel is the newest feature level that the server supports. It is 0 if that was not reported.
	newestLevel uint32
	// lockedOut is true if the server is running, but its peers reject it because it doesn't support the active feature
	// level.
	lockedOut       bool
	minLevelProblem string            // see health.MinLevelProblem
	upgradeStatus   *wire.RaiseStatus // nil unless the server supports a higher level than the active one

	warningTopics, announcedWarnings       []string
	hasOffSiteBackup, expectsOffSiteBackup bool

	push   *pushView
	copies []clonedServerView

	scheduled *scheduledView
	mail      *mailView

	// isRunning is true if the server responds to this machine, or another server has just heard from it.
	isRunning bool

	digest row.Digest
	// diverged is true if the server, as leader, found that the servers hold different data and no copy is known to be
	// correct.
	diverged bool
}

// judge combines the members' reports into a View.
func judge(evidence health.Evidence, problems ...string) *View {
	v := &View{Version: 1, Members: []MemberView{}, Wrong: append([]string{}, problems...), Older: []string{},
		healthVerdict: health.Assess(evidence)}
	replies := map[uint64]*wire.StatusReply{}
	for _, r := range evidence.Reports {
		replies[r.GetId()] = r
	}
	first := evidence.Reports.Newest()
	if first == nil {
		v.computeHealth()
		return v
	}
	v.Cluster = first.GetClusterName()
	v.ID = fmt.Sprintf("%x", first.GetCluster())
	v.Size = len(first.GetMembers())
	v.Auth = cli.Either(first.GetPolicy().GetOpenAuth(), "open", "password")
	v.Login = cli.Either(first.GetPolicy().GetMultiLogin(), "multi", "exclusive")
	for _, m := range first.GetMembers() {
		r := replies[m.GetId()]
		member := describeMember(m, r)
		member.isRunning = v.healthVerdict.IsRunning(raft.ID(m.GetId()))
		v.Members = append(v.Members, member)
		if r != nil {
			v.Up++
			v.Index = max(v.Index, r.GetCommit())
			v.NoAdministrator = v.NoAdministrator || (r.GetLeader() == r.GetId() && r.GetNoAdministrator())
			v.StrandedPasskeys = cmp.Or(v.StrandedPasskeys, r.GetStrandedPasskeys())
		}
	}
	if l := v.healthVerdict.Leader; l.ID != 0 {
		v.Leader = serverdir.NodeName(l.ID)
		v.Term = l.Term
		v.LeadsMs = l.ForMs
		v.LeaderUnreachable = replies[uint64(l.ID)] == nil
	}
	if v.healthVerdict.IsAvailable() {
		v.MachineLoss = machineLossOf(evidence.Reports)
	}
	v.findOlderServers(replies)
	v.findAutoUpgrade(time.Now())
	v.findKeys(replies)
	v.findLinks(replies)
	v.findRollbacks(replies)
	v.findWebURLs(replies)
	v.findDomain(replies)
	v.findFiles(replies)
	v.findLeaderStats()
	v.collectClones()
	v.Erasure = erasureOf(v.Members...)
	v.compareDigests()
	v.computeHealth()
	return v
}

func describeMember(m *wire.MemberStatus, r *wire.StatusReply) MemberView {
	d := MemberView{ID: serverdir.NodeName(raft.ID(m.GetId())), Address: m.GetAddress(), Role: "voter", State: "down"}
	if m.GetLearner() || m.GetLeaving() {
		d.Role = cli.Either(m.GetLearner(), "learner", "outgoing")
	}
	if old := m.GetInsteadOf(); old != 0 {
		d.InsteadOf = serverdir.NodeName(raft.ID(old))
	}
	if r == nil {
		return d
	}
	d.State = [...]string{"follower", "candidate", "candidate", "leader"}[r.GetRole()&3]
	if r.GetResigning() {
		d.State = "leaving"
	}
	d.Quarantine = r.GetQuarantine()
	d.diverged = r.GetDiverged()
	if d.Quarantine != "" {
		d.State = "quarantined"
	}
	if d.Quarantine == replica.Joining {
		d.State = "joining"
	}
	if d.Mending = r.GetMending(); d.Mending != "" {
		d.State = "mending"
	}
	d.StalledMs = r.GetStalledMs()
	if d.isStalled() {
		d.State = "stalled"
	}
	d.SlowDisk = health.HasSlowSyncs(r)
	if b := r.GetBackups(); b != nil {
		d.Backups = &backupView{b.GetEveryMs(), b.GetAgeMs(), b.GetError(), b.GetNotes(), continuousViewOf(b)}
	}
	d.Tasks = tasksOf(r)
	d.LeftoverBackups = r.GetLeftoverBackups()
	d.hasOffSiteBackup = r.GetHasOffSiteBackup()
	d.expectsOffSiteBackup = r.GetExpectsOffSiteBackup()
	d.Files = memberFilesOf(r)
	d.push = pushViewOf(d.ID, r)
	d.IndexBuild = indexBuildOf(r)
	d.scheduled = scheduledViewOf(r)
	d.mail = mailViewOf(r)
	d.Erasure = memberErasureOf(r)
	d.Aside = r.GetAside()
	d.Warnings = r.GetWarnings()
	d.DetailsHidden = r.GetDetailsHidden()
	d.warningTopics = r.GetWarningTopics()
	d.announcedWarnings = r.GetToldWarnings()
	d.separateCloneWarnings()
	d.newestLevel = r.GetNewestLevel()
	d.upgradeStatus = r.GetRaise()
	d.minLevelProblem = health.MinLevelProblem(r)
	d.PaceLargeRooms = r.GetPaceLargeRooms()
	d.Term = r.GetTerm()
	d.Applied = r.GetApplied()
	d.Durable = r.GetDurable()
	d.Commit = r.GetCommit()
	d.FsyncUs = r.GetFsyncP99Us()
	d.Build = r.GetVersion()
	d.Boot = r.GetBoot()
	d.UptimeMs = r.GetUptimeMs()
	d.Feeds = r.GetFeeds()
	d.Accounts = r.GetAccounts()
	d.Sessions = r.GetSessions()
	d.Free = r.GetFree()
	d.Space = "ok"
	switch {
	case r.GetFull():
		d.Space = "full"
	case r.GetShortOfSpace():
		d.Space = "short"
	}
	copy(d.digest[:], r.GetDigest())
	d.Digest = d.digest.String()
	return d
}

// findOlderServers determines the active feature level and which servers run an older version, according to the leader.
func (v *View) findOlderServers(replies map[uint64]*wire.StatusReply) {
	var lead *wire.StatusReply
	for id, r := range replies {
		v.Level = max(v.Level, r.GetLevel(), uint32(chat.FirstLevel))
		if serverdir.NodeName(raft.ID(id)) == v.Leader {
			lead = r
		}
	}
	for _, m := range v.Members {
		id, _ := serverdir.ParseNode(m.ID)
		if slices.Contains(lead.GetBehind(), uint64(id)) {
			v.Older = append(v.Older, m.ID)
		}
	}
}

// compareDigests computes how far behind each member is, and compares the state digests of members that are at the same
// index.
func (v *View) compareDigests() {
	for i := range v.Members {
		m := &v.Members[i]
		if m.State == "down" {
			continue
		}
		m.Behind = v.Index - min(v.Index, m.Applied)
		for j := range v.Members {
			o := &v.Members[j]
			if i == j || o.State == "down" || o.Durable != m.Durable || m.Quarantine+o.Quarantine != "" {
				continue
			}
			if o.digest != m.digest {
				m.Agrees = "differs"
			} else if m.Agrees == "" {
				m.Agrees = "ok"
			}
		}
	}
}

// problems returns the problems of one server. leads reports whether it is the leader.
func (m *MemberView) problems(leads bool) (list []problem) {
	add := func(topic, text string) { list = append(list, problem{m.ID + " " + topic, text}) }
	if m.State == "down" && leads {
		add("down", "this machine cannot reach the leader "+m.ID+" at "+m.Address+", although most servers can")
	} else if m.State == "down" {
		add("down", m.ID+" is not responding at "+m.Address)
	}
	if m.minLevelProblem != "" {
		add("level", m.minLevelProblem)
	}
	if m.isStalled() {
		add("stalled", m.stallText())
	}
	switch m.Space {
	case "short":
		add("disk", "the disk of "+m.ID+" is almost full, so it rejects messages while it is the leader. Free some space")
	case "full":
		add("disk", "the disk of "+m.ID+" is full, so it cannot store new data. Free some space")
	}
	if m.Mending != "" {
		add("repair", fmt.Sprintf("%s is repairing its log from the other servers: %s", m.ID, m.Mending))
	}
	if m.Quarantine == replica.Joining {
		add("joining", m.ID+" is new and is still copying the data")
	} else if m.Quarantine != "" {
		add("repair", fmt.Sprintf("%s is replacing its data with a copy from the other servers: %s", m.ID, m.Quarantine))
	}
	if m.Aside && m.Mending+m.Quarantine == "" {
		add("repair", m.ID+" repaired its database. It keeps the corrupt copy in store/before-repair until a majority of the servers is known to have all data")
	}
	if m.diverged && leads {
		add("data", "writes are blocked because the servers' data differs and it is not known which copy is correct. Start the servers that are down. If all are running, choose which copy to discard: parleyd condemn --help")
	}
	if m.Agrees == "differs" {
		add("data", fmt.Sprintf("the data on %s differs from another server's at log entry %d", m.ID, m.Durable))
	}
	for i, warning := range m.Warnings {
		switch text := cli.Either(strings.HasPrefix(warning, m.ID+" "), "", m.ID+": ") + warning; {
		case i >= len(m.warningTopics):
			add(topicFromText(warning), text)
		case strings.HasPrefix(m.warningTopics[i], "cluster "):
			// This warning concerns the whole cluster, so its topic omits the server, which may change.
			list = append(list, problem{m.warningTopics[i], text})
		default:
			add(m.warningTopics[i], text)
		}
	}
	m.backupProblems(add)
	if text := m.upgradeProblem(); text != "" {
		add("upgrade", text)
	}
	m.fileProblems(add)
	return append(list, m.erasureProblems(leads)...)
}

// describeRedundancy describes how many more servers can fail.
func (v *View) describeRedundancy() string {
	if !v.healthVerdict.IsAvailable() {
		return "cannot accept messages, because too few servers can store them"
	}
	return fmt.Sprintf("can lose %d more", v.healthVerdict.CanLose)
}

func (v *View) computeHealth() {
	v.topicByProblem = map[string]string{}
	for _, m := range v.Members {
		for _, p := range m.problems(m.ID == v.Leader) {
			v.Wrong = append(v.Wrong, p.text)
			v.topicByProblem[p.text] = p.topic
		}
	}
	if v.hasLostOffSiteBackup() {
		v.Wrong = append(v.Wrong, lostOffSiteBackup)
		v.topicByProblem[lostOffSiteBackup] = "cluster off-site backup"
	}
	switch {
	case v.Leader == "":
		v.Health = "no majority"
	case len(v.Wrong) > 0:
		v.Health = "degraded"
	default:
		v.Health = "ok"
	}
	if len(v.healthVerdict.Findings) == 0 && len(v.Wrong) > 0 {
		v.healthVerdict.AddProblem(v.Wrong[0])
	}
	v.Verdict = v.describeVerdict()
}

func (v *View) verdict() error {
	switch {
	case v.Health == "no majority" && len(v.TLSErrors) > 0:
		return cli.Fail(cli.ExitNoQuorum, errors.New(strings.Join(v.Wrong, "; ")),
			"check the addresses, and that each server uses its own data directory")
	case v.Size == 0:
		return cli.Fail(cli.ExitNoQuorum, errors.New("no server is responding"),
			v.remedyIfNoResponse())
	case v.Health == "no majority":
		problems := append([]string{"the cluster has no leader, so it cannot accept messages"},
			v.finalProblems()...)
		return cli.Fail(cli.ExitNoQuorum, cli.Problems(problems), cli.Either(v.onScreen, "", v.remedy()))
	case v.Health == "degraded":
		return cli.Fail(cli.ExitNo, cli.Problems(v.finalProblems()),
			cli.Either(v.onScreen && v.hasCause(health.DiskFull), "", v.diskRemedy()))
	}
	return nil
}

// diskRemedy returns the hint for a server that rejects messages for lack of space, or "" if there is none.
func (v *View) diskRemedy() string {
	short := false
	fullVoters := 0
	for _, m := range v.Members {
		short = short || m.Space == "short" || m.Space == "full"
		if m.Space == "full" && m.Role == "voter" {
			fullVoters++
		}
	}
	if !short {
		return ""
	}
	return cli.FullDiskHint(v.voterCount() == 1 || 2*fullVoters < v.voterCount())
}

func (v *View) print(w io.Writer, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(w).Encode(v)
	}
	if v.onScreen {
		v.printVerdict(w)
		fmt.Fprintln(w)
	} else if v.Size > 0 {
		defer v.printVerdict(w) // last, because scripts expect the table to start on the second line
	}
	if v.Size == 0 {
		return nil
	}
	printTable := v.printTable
	if v.isBrief() {
		printTable = v.printBriefTable
	}
	if err := printTable(w); err != nil {
		return err
	}
	return v.printNotes(w)
}

func (v *View) printTable(w io.Writer) error {
	leader := "no leader"
	if v.Leader != "" {
		leader = fmt.Sprintf("leader %s, term %d, for %s", v.Leader, v.Term, v.leaderDuration().Round(time.Second))
	}
	up := fmt.Sprintf("%d of %d up", v.Up, v.Size)
	if names := v.namesWhere((*MemberView).isLockedOut); names != "" {
		up += ", but " + names + " locked out"
	}
	if names := v.namesWhere((*MemberView).isStalled); names != "" {
		up += ", " + names + " stalled"
	}
	fmt.Fprintf(w, "cluster %s %.4s   %s   %s   index %d   auth %s   login %s\n",
		v.Cluster, v.ID, up, leader, v.Index, v.Auth, v.Login)
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "ID\tADDRESS\tROLE\tSTATE\tAPPLIED\tBEHIND\tFSYNC p99\tFREE\tDIGEST\tVERSION")
	for _, m := range v.Members {
		if m.State == "down" {
			fmt.Fprintf(t, "%s\t%s\t%s\t%s\t-\t-\t-\t-\t-\t-\n", m.ID, m.Address, m.Role,
				cli.Either(v.onScreen && m.isRunning, "unreachable", m.State))
			continue
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%d\t%d\t%.1f ms\t%s\t%s\t%s\n", m.ID, m.Address, m.Role, m.State,
			m.Applied, m.Behind, float64(m.FsyncUs)/1000, freeSpaceText(m), digestText(m, v.onScreen), m.Build)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	v.printRedundancy(w)
	return nil
}

func (v *View) printNotes(w io.Writer) error {
	v.printTasks(w)
	if !v.hasCause(health.SlowDisk) {
		v.printSlowDisks(w)
	}
	v.printActivity(w)
	if v.onScreen && !v.verbose {
		v.Erasure.printBriefly(w)
	} else {
		v.Erasure.print(w, "all servers")
	}
	v.printBackups(w)
	v.printClocks(w)
	if v.NoAdministrator {
		fmt.Fprintln(w,
			"No administrator can sign in, so nobody receives warnings or reports. To appoint one: parleyd user role NAME admin")
	}
	v.printKeys(w)
	v.printRollbacks(w)
	v.printWebURLs(w)
	if v.isBrief() {
		v.withoutRoutineCertificates(time.Now()).printDomain(w, false)
	} else {
		v.printDomain(w, false)
	}
	if slices.ContainsFunc(v.Members, func(m MemberView) bool { return m.DetailsHidden }) {
		fmt.Fprintln(w, detailsHint)
	}
	return v.printLevel(w)
}

func (v *View) leaderDuration() time.Duration { return time.Duration(v.LeadsMs) * time.Millisecond }

// printRedundancy prints how many more servers can fail. At a terminal the verdict has already said so, and the line
// shows the feature level instead, unless printLevel will show it with upgrade advice.
func (v *View) printRedundancy(w io.Writer) {
	switch {
	case v.Leader == "":
	case v.onScreen && v.upgradeAdvice() == "":
		fmt.Fprintf(w, "Feature level: %d\n", v.Level)
	case !v.onScreen:
		fmt.Fprintln(w, v.describeRedundancy())
	}
}

const detailsHint = "To see versions, free space and erasure progress, run parleyd status --data DIR on a server."

func freeSpaceText(m MemberView) string {
	switch {
	case m.Space != "ok":
		return strings.ToUpper(m.Space)
	case m.DetailsHidden:
		return wire.Hidden
	case m.Free <= 0:
		return "?"
	}
	return cli.Size(m.Free).Rounded()
}

func digestText(m MemberView, onScreen bool) string {
	switch m.Agrees {
	case "ok":
		return fmt.Sprintf("ok at %d", m.Durable)
	case "differs":
		return fmt.Sprintf("DIFFERS at %d", m.Durable)
	}
	// Digests at different indexes would look like a mismatch.
	if onScreen {
		return "not compared"
	}
	return fmt.Sprintf("%.4s at %d", m.Digest, m.Durable)
}
