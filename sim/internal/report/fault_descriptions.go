package report

import (
	"cmp"
	"strings"

	"parley/sim/plan"
)

// faultFamily is a group of fault kinds, with a one-sentence description of each. In a description, @ is replaced by
// the fault's target.
type faultFamily struct {
	name  string
	kinds map[plan.FaultKind]string
}

// scenarios is the family of fault kinds that break nothing, and only enable a part of the simulation.
const scenarios = "scenarios"

// ExplainFault returns the family of a fault kind, and a sentence that describes its effect on victim. The family is
// empty for a user-defined kind.
func ExplainFault(kind plan.FaultKind, victim string) (family, sentence string) {
	for _, f := range faultFamilies {
		if text, ok := f.kinds[kind]; ok {
			return f.name, strings.ReplaceAll(text, "@", victim)
		}
	}
	return "", "The fault " + string(kind) + " strikes " + cmp.Or(victim, "the cluster") + "."
}

var faultFamilies = []faultFamily{
	{"processes", map[plan.FaultKind]string{
		"crash":           "@ crashes. It loses its memory and will restart from its disk.",
		"crash-leader":    "The leader, @, crashes.",
		"crash-loop":      "@ crashes again soon after each start.",
		"crash-when":      "@ crashes in the middle of its work. It restarts from its disk.",
		"crash-midway":    "@ will crash with only a part of its next step done.",
		"crash-in-change": "@ crashes between two steps of a change of members.",
		"die":             "@ crashes at an exact step.",
		"kill-winners":    "Whoever wins an election crashes soon after.",
		"rolling":         "The servers restart, one after the other.",
		"power-cut":       "All servers lose power. Only what their disks have synced is left.",
		"long-outage":     "All servers lose power for hours or days.",
		"pause":           "@ is paused. It wakes to all that has arrived meanwhile.",
		"pause-leader":    "The leader, @, is paused, and wakes believing that it still leads.",
		"pause-when":      "@ is paused in the middle of its work.",
		"suspend":         "The machine of @ is frozen, and its clock stops too.",
		"oversleep":       "The leader, @, is paused and cut off, and its timers wake last.",
		"resign":          "@ is shut down in good order, and started again.",
		"orphan":          "The disk of @ hangs while it installs a snapshot, and the leader crashes.",
	}},
	{"network", map[plan.FaultKind]string{
		"partition":         "Each server falls on one side of a partition. No packet crosses it.",
		"groups":            "The servers fall into three or more groups that cannot reach each other.",
		"bridge":            "The network splits in two, and only @ reaches both sides.",
		"ring":              "Each server reaches only its neighbours in a ring.",
		"one-way":           "Packets from @ do not reach the other servers.",
		"deaf":              "Packets from the other servers do not reach @.",
		"cut-link":          "The link between @ and another server is cut.",
		"flap":              "A link of @ goes down and up, again and again.",
		"isolate":           "@ is cut off from the other servers. Clients still reach it.",
		"isolate-next":      "@, which would lead next, is cut off from the other servers.",
		"isolate-when":      "@ is cut off from the other servers in the middle of its work.",
		"isolate-in-change": "@ is cut off between two steps of a change of members.",
		"split-in-change":   "During a change of members, @ is left with just too few servers for a quorum.",
		"clog":              "Packets are held up around @, and then arrive all at once.",
		"swizzle":           "The links of some servers clog one by one, and clear in another order.",
		"loss-burst":        "More packets get lost around @.",
		"dup-burst":         "More packets arrive twice around @.",
		"late-burst":        "Around @, more packets arrive a second time, much later.",
		"slow-burst":        "Packets are slow around @.",
		"late-acks":         "Answers reach the leader, @, later and later. Then nobody hears it any more.",
		"peer-reset":        "Connections between servers break around @.",
		"late-votes":        "The leader crashes, and the votes for its successor are slow.",
		"echo":              "The leader leaves, and the votes of that election arrive again later.",
		"depose":            "The leader, @, stops hearing the others just after it has proposed a command.",
	}},
	{"disks", map[plan.FaultKind]string{
		"slow-disk":        "The disk of @ is very slow.",
		"stall":            "The disk of @ hangs, while its network works.",
		"stall-under-load": "The disk of the leader, @, hangs while commands keep coming.",
		"torn-save":        "@ will crash in the middle of a write to its disk.",
		"fsync-error":      "A sync will fail on @, which cannot know what was written.",
		"no-space":         "The disk of @ is nearly full.",
		"read-error":       "The disk of @ cannot be read.",
		"rot":              "Data on the disk of @ is damaged. The server has to notice that.",
		"wipe":             "@ loses all that is on its disk.",
		"bad-export":       "The next snapshot that @ makes is damaged.",
		"lost-row":         "A row vanishes from the disk of @.",
		"wrong-row":        "@ writes a wrong row with a valid checksum.",
		"bad-start":        "All servers crash, and some cannot read their disks when they start.",
		"no-files":         "@ restarts while it can open no file.",
		"lost-suffix":      "The disk of @ will forget writes that it has confirmed.",
		"old-image":        "The disk of @ is copied, so that it can be put back to this old state.",
		"clone":            "@ restarts with a copy of another server's disk.",
		"rot-read":         "An old message is damaged on @, just before somebody reads it.",
		"rot-export":       "@ loses a row while it writes a snapshot.",
		"rot-install":      "@ loses a row while it installs a snapshot.",
		"rot-stage":        "A snapshot is damaged on the disk of @ while it arrives.",
		"rot-log":          "@ crashes, and an entry of its log is damaged.",
		"read-condemned":   "@ is asked to read just after it has found its data damaged.",
		"lying-disk":       "The disk of @ confirms writes that it does not keep. No protocol survives that.",
		"purges-fail":      "@ cannot purge erased texts from its disk.",
		"bad-copies":       "Some uploaded files are damaged or lost on @.",
		"bad-file":         "An uploaded file is damaged on all servers, or on all but one.",
		"slow-copies":      "The files that @ fetches from other servers are held up.",
		"files-away":       "The disk with uploaded files is not mounted on @, or on any server.",
	}},
	{"clocks", map[plan.FaultKind]string{
		"clock-jump":   "The wall clock of @ jumps.",
		"clock-freeze": "The wall clock of @ stands still.",
		"clock-drift":  "The timers of @ run up to 5 % fast or slow.",
		"days-pass":    "Hours or days pass at once on the leader's clock.",
		"year-ahead":   "The leader's wall clock is a year ahead.",
	}},
	{"clients", map[plan.FaultKind]string{
		"client-crash":      "The client of @ crashes, and restarts with the commands in its outbox.",
		"client-crash-when": "The client of @ crashes between two steps of its outbox or its feed.",
		"client-die":        "The client of @ crashes at an exact step.",
		"stream-reset":      "The connections of @ break.",
		"client-cut":        "@ reaches only some of the servers.",
		"client-stall":      "The client of @ stalls, and then resumes with stale state.",
		"client-slow":       "The network of @ is slow.",
	}},
	{"operators", map[plan.FaultKind]string{
		"add-server":     "An operator adds servers to the cluster.",
		"replace-server": "An operator replaces @ with a new server.",
		"remove-server":  "An operator removes @ from the cluster.",
		"move-server":    "@ is stopped, and comes back at another address.",
		"lead":           "An operator asks that @ become the leader.",
		"late-join":      "A new server tries to join with a token that is about to expire.",
		"wrong-change":   "An operator makes a mistake in a change of members.",
		"older-join":     "A server of an older version tries to join.",
		"lost-newcomer":  "A new server is cut off as soon as it joins, and is replaced.",
		"downgrade":      "An operator installs the previous version on @.",
		"upgrade":        "An operator restarts each server with the new version, and raises the feature level.",
		"copy-returns":   "An operator puts lost files back on @.",
		"declare-lost":   "An operator declares an uploaded file lost.",
		"set-bucket":     "An operator changes the bucket in which files are stored.",
	}},
	{"services", map[plan.FaultKind]string{
		"bucket-outage":    "The bucket with the files does not answer.",
		"bucket-uneven":    "The bucket fails for some files or servers, and recovers for one after another.",
		"push-uneven":      "Push services fail for some devices, and recover for one after another.",
		"provider-uneven":  "The company's sign-in provider fails for some people, and recovers for one after another.",
		"bad-object":       "A file in the bucket is damaged or lost.",
		"push-outage":      "A push service misbehaves.",
		"push-forgets":     "A push service forgets a subscription.",
		"provider-away":    "The company's sign-in provider does not answer.",
		"provider-refuses": "The company's sign-in provider refuses all renewals.",
	}},
	{scenarios, map[plan.FaultKind]string{
		"backup-restore":     "@ is asked for a backup, from which the epilogue restores the cluster.",
		"cluster-rollback":   "The epilogue is to put all servers back to older copies of their disks.",
		"timed-changes":      "The epilogue is to time changes of members.",
		"founded-with-rooms": "The cluster turns rooms on as soon as all servers know them.",
		"old-release":        "The cluster begins with an earlier release of Parley.",
		"successor":          "In the epilogue, the servers are to meet a cluster that was restored from their data.",
		"rough-restores":     "The epilogue is to take devices through restores while old servers still answer.",
		"meet-job":           "In the epilogue, commands are to interfere with a background job.",
		"few-identifiers":    "Clients take keys and names from a small pool, so that these collide.",
		"unattended":         "When the faults end, the cluster must recover before anyone upgrades or restarts a server.",
		"old-values":         "People make old calls again, also with values that are used up or taken away.",
		"one-account":        "People aim most of their commands at one account.",
		"one-room":           "People aim most of their commands at one room.",
		"one-message":        "People aim most of their commands at one message.",
	}},
}
