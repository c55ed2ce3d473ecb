package monitor

import (
	"github.com/prometheus/client_golang/prometheus"

	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/wire"
)

// Describe names nothing beforehand: which metrics there are depends on the server's state.
func (Source) Describe(chan<- *prometheus.Desc) {}

// Collect makes metrics of one status.
func (s Source) Collect(to chan<- prometheus.Metric) {
	put := func(kind prometheus.ValueType, name, help string, value float64, labels prometheus.Labels) {
		if m, err := prometheus.NewConstMetric(prometheus.NewDesc("parley_"+name, help, nil, labels), kind, value); err == nil {
			to <- m
		}
	}
	gauge := func(name, help string, value float64) { put(prometheus.GaugeValue, name, help, value, nil) }
	counter := func(name, help string, value uint64) { put(prometheus.CounterValue, name, help, float64(value), nil) }

	r, err := s.ask()
	gauge("running", "1 if the store is open and the server answers.", one(err == nil))
	gauge("ready", "1 if /readyz says ok.", one(ready(r, err) == nil))
	if err != nil {
		return
	}
	put(prometheus.GaugeValue, "info", "Always 1. The labels say which server this is.", 1,
		prometheus.Labels{"cluster": r.GetClusterName(), "node": raft.ID(r.GetId()).String(), "version": r.GetVersion()})
	gauge("has_leader", "1 if this server knows a leader.", one(r.GetLeader() != 0))
	gauge("is_leader", "1 if this server leads.", one(r.GetRole() == wire.Role_ROLE_LEADER))
	collectVoters(r, gauge)
	gauge("term", "The Raft term. It grows with each election.", float64(r.GetTerm()))
	gauge("commit_index", "The index of the last log entry that this server knows to be committed.", float64(r.GetCommit()))
	gauge("applied_index", "The index of the last log entry that this server has applied.", float64(r.GetApplied()))
	gauge("feature_level", "The feature level in force.", float64(r.GetLevel()))
	gauge("accounts", "Accounts in the cluster.", float64(r.GetAccounts()))
	gauge("sessions", "Open sessions of clients on this server.", float64(r.GetSessions()))
	gauge("feeds", "Devices that get their messages from this server.", float64(r.GetFeeds()))
	counter("wrong_passwords_total", "Wrong passwords, bot tokens and reset codes that this server has checked as the leader.", r.GetWrongPasswords())
	counter("refused_guesses_total", "Attempts that this server has refused unchecked, after too many wrong ones.", r.GetRefusedGuesses())
	counter("saves_total", "Transactions that this server has synced to its disk.", r.GetSaves())
	gauge("save_p99_seconds", "99 % of the syncs of the last minute took at most this long. Without any, the time of the last one.",
		float64(r.GetFsyncP99Us())/1e6)
	gauge("disk_stalled_seconds", "How long the disk has not answered, if the server has stopped serving for that reason; otherwise 0.",
		float64(r.GetStalledMs())/1e3)
	gauge("disk_free_bytes", "Free space on the disk, not counting the reserve that the server keeps for a full disk.", float64(r.GetFree()))
	gauge("disk_short", "1 if this server refuses messages for lack of disk space.", one(r.GetShortOfSpace()))
	gauge("damaged", "1 if this server fetches damaged data again, or still keeps the damaged copy.",
		one(r.GetMending() != "" || r.GetAside() || (r.GetQuarantine() != "" && r.GetQuarantine() != replica.Joining)))
	gauge("diverged", "1 if writes have stopped because servers hold different data.", one(r.GetDiverged()))
	if b := r.GetBackups(); b != nil {
		gauge("backup_interval_seconds", "How often this server makes a backup.", float64(b.GetEveryMs())/1e3)
		gauge("backup_failed", "1 if the last backup has failed, its file is lost, or the folder is gone or hangs.", one(b.GetError() != ""))
		if b.GetAgeMs() >= 0 {
			gauge("backup_age_seconds", "Time since the last good backup.", float64(b.GetAgeMs())/1e3)
		}
	}
	if f := r.GetFiles(); f != nil {
		collectFiles(f, gauge)
	}
	if p := r.GetWebPush(); p != nil {
		collectPush(p, put)
	}
	collectScheduled(r.GetScheduled(), gauge)
	if e := r.GetErasure(); e != nil {
		collectErasure(e, gauge)
	}
	if p := r.GetPosts(); p != nil {
		for outcome, n := range map[string]uint64{"stored": p.GetStored(), "repeated": p.GetRepeated(), "refused": p.GetRefused(), "failed": p.GetFailed()} {
			put(prometheus.CounterValue, "posts_total",
				"Posts of webhooks and bots that came to this server over HTTP. The outcome is stored, repeated (its id was known), "+
					"refused (by the chat) or failed (not decided in time).", float64(n),
				prometheus.Labels{"outcome": outcome})
		}
	}
	for _, c := range r.GetCertificates() {
		name := prometheus.Labels{"name": c.GetName()}
		put(prometheus.GaugeValue, "certificate_expiry_timestamp_seconds", "When a certificate of the page ends; 0 if there is none yet.",
			float64(c.GetNotAfterMs())/1e3, name)
		put(prometheus.GaugeValue, "certificate_lifetime_seconds", "The time from the start to the end of a certificate's validity.", float64(c.GetNotAfterMs()-c.GetNotBeforeMs())/1e3, name)
		put(prometheus.GaugeValue, "certificate_order_failed", "1 if the last order of a certificate has failed.", one(c.GetError() != ""), name)
	}
	for _, old := range r.GetDomain().GetOldNames() {
		put(prometheus.GaugeValue, "certificate_old_name_in_use", "1 if the name of an earlier domain is still used, and its certificate ends within 14 days.",
			one(old.GetUrgent()), prometheus.Labels{"name": old.GetName()})
	}
	for _, m := range r.GetMembers() {
		if m.GetId() != r.GetId() {
			put(prometheus.GaugeValue, "peer_linked", "1 if that other server is connected to this one.", one(m.GetLinked()),
				prometheus.Labels{"peer": raft.ID(m.GetId()).String()})
		}
	}
}

func collectVoters(r *wire.StatusReply, gauge func(name, help string, value float64)) {
	var voters, linked, self float64
	for _, m := range r.GetMembers() {
		if !m.GetLearner() && !m.GetLeaving() {
			voters++
			linked += one(m.GetLinked())
			self += one(m.GetId() == r.GetId())
		}
	}
	gauge("is_voter", "1 if this server counts towards the majority.", self)
	gauge("voters", "Servers that count towards the majority.", voters)
	gauge("voters_linked", "Voters that are connected to this server, including itself.", linked)
}

func collectFiles(f *wire.FileStatus, gauge func(name, help string, value float64)) {
	count := func(name, help string, files, bytes int64) {
		gauge(name, help, float64(files))
		gauge(name+"_bytes", "The total size of the files that parley_"+name+" counts.", float64(bytes))
	}
	all := f.GetAll()
	reserved := f.GetReserved()
	lost := f.GetLost()
	count("files_stored", "Files that the cluster has acknowledged, and has not lost.",
		all.GetFiles()-reserved.GetFiles()-lost.GetFiles(), all.GetBytes()-reserved.GetBytes()-lost.GetBytes())
	count("files_in_bucket", "Stored files that are in the bucket.", f.GetInBucket().GetFiles(), f.GetInBucket().GetBytes())
	gauge("files_lost", "Files of which no copy is known.", float64(lost.GetFiles()))
	gauge("files_given_up", "Lost files that an operator has given up.", float64(f.GetGivenUp().GetFiles()))
	gauge("files_no_room", "1 if this server's disk takes no more files.", one(f.GetNoRoom()))
	gauge("files_disk_low", "1 if this server's files have a disk of their own, with less than 1 GiB and less than a fifth free.", one(f.GetDiskLow()))
	gauge("files_disk_failing", "1 if the disk of this server's files is not mounted, or refuses writes.", one(f.GetDiskAway() || f.GetDiskFailing()))
	if f.GetDiskFree() > 0 || f.GetDiskLow() {
		gauge("files_disk_free_bytes", "Free space on the disk of this server's files, if they have their own.", float64(f.GetDiskFree()))
	}
	if f.GetQuota() > 0 {
		gauge("files_quota_used_ratio", "The part of file-quota-cluster that is used, if that is set.", float64(all.GetBytes())/float64(f.GetQuota()))
	}
	gauge("files_change_waits", "1 if this server leads, and a change of members waits for files.", one(f.GetChangeWaits() != ""))
	gauge("bucket_failing", "1 if this server's last request to the bucket for files has failed.", one(f.GetBucketError() != ""))
	if f.GetScanned() {
		count("files_held", "Copies of files on this server's disk.", f.GetHeld().GetFiles(), f.GetHeld().GetBytes())
		count("files_lacking", "Files that this server should hold, but lacks.", f.GetLacking().GetFiles(), f.GetLacking().GetBytes())
		gauge("files_damaged", "Files that this server lacks because its copy is damaged.", float64(f.GetDamaged()))
		gauge("files_stalled_seconds", "How long this server has lacked files without getting one.", float64(f.GetLackingForMs())/1e3)
	}
}

func collectErasure(e *wire.ErasureStatus, gauge func(name, help string, value float64)) {
	gauge("erasure_last_index", "The index of the last applied log entry that has erased something.", float64(e.GetLast()))
	gauge("erasure_purged_index", "The log index up to which erased data is gone from this server's store and search index.", float64(e.GetPurged()))
	gauge("erasure_waiting_seconds", "How long the oldest erasure has waited for its purge on this server.", float64(e.GetWaitingMs())/1e3)
	gauge("erasure_sweeping_seconds", "How long, without a break, there have been erased rows that are not deleted yet.", float64(e.GetSweepingMs())/1e3)
	gauge("erasure_messages_left", "Erased messages whose rows are not deleted yet.", float64(e.GetToDelete()))
	gauge("erasure_files_left", "Erased or abandoned files whose bytes this server has yet to delete.", float64(e.GetFiles()))
	gauge("retention_seconds", "The age at which the cluster erases messages; 0 if it keeps them.", float64(e.GetRetentionSec()))
	gauge("reports_open", "Reports on messages that wait for an administrator.", float64(e.GetReports()))
}

func collectScheduled(s *wire.ScheduledStatus, gauge func(name, help string, value float64)) {
	gauge("scheduled_waiting", "Scheduled messages, reminders and ends of statuses that wait.", float64(s.GetWaiting()))
	gauge("scheduled_failed", "Scheduled messages and reminders that were refused when they were due.", float64(s.GetFailed()))
	gauge("scheduled_held", "Scheduled messages and reminders that are held after a restore.", float64(s.GetHeld()))
	gauge("scheduled_unconfirmed", "1 if a restored cluster holds what was scheduled until parleyd confirm-restore.", one(s.GetUnconfirmed()))
	gauge("scheduled_overdue_seconds", "How long the first scheduled message has been due, by the leader's clock; 0 on the others.",
		float64(s.GetOverdueMs())/1e3)
}

func collectPush(p *wire.WebPushStatus, put func(kind prometheus.ValueType, name, help string, value float64, labels prometheus.Labels)) {
	const (
		gauge   = prometheus.GaugeValue
		counter = prometheus.CounterValue
	)
	put(gauge, "push_off", "1 if an operator has turned Web Push off.", one(p.GetOff()), nil)
	put(gauge, "push_unconfirmed", "1 if a restored cluster sends no notifications until parleyd confirm-restore.", one(p.GetUnconfirmed()), nil)
	put(gauge, "push_waiting", "Unread messages whose notification has not reached all devices yet, counted once for each account.", float64(p.GetWaiting()), nil)
	for _, s := range p.GetServices() {
		service := prometheus.Labels{"service": s.GetName()}
		put(gauge, "push_subscriptions", "Devices that get notifications through a push service.", float64(s.GetSubscriptions()), service)
		put(gauge, "push_failing_seconds", "Time from the first to the last failure of a push service, since its last success here.", float64(s.GetFailingForMs())/1e3, service)
		for outcome, n := range map[string]uint64{"accepted": s.GetAccepted(), "gone": s.GetGone(), "failed": s.GetFailed()} {
			put(counter, "push_requests_total",
				"Requests of this server to a push service. The outcome is accepted, gone (the subscription has ended) or failed.", float64(n),
				prometheus.Labels{"service": s.GetName(), "outcome": outcome})
		}
	}
}

func one(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}
