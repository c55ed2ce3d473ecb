package report

import (
	"cmp"
	"strings"

	"parley/sim/plan"
)

// faultFamily is a group of fault kinds, with a one-sentence description of each. In a description, @ is replaced by
// the fault's target.
type faultFamily struct {
	name     string
	singular string // as in "2 disk faults"
	kinds    map[plan.FaultKind]string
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
	return "", "The fault " + string(kind) + " affects " + cmp.Or(victim, "the cluster") + "."
}

var faultFamilies = []faultFamily{
	{"processes", "process", map[plan.FaultKind]string{
		"crash":           "@ crashes, and will restart from its disk.",
		"crash-leader":    "The leader, @, crashes.",
		"crash-loop":      "@ crashes again soon after each start.",
		"crash-when":      "@ crashes in the middle of an operation, and will restart from its disk.",
		"crash-midway":    "@ will crash after performing only some of its next outputs.",
		"crash-in-change": "@ crashes in the middle of a membership change.",
		"die":             "@ crashes at a precisely chosen point.",
		"kill-winners":    "Each newly elected leader crashes soon after its election.",
		"rolling":         "The servers restart one at a time.",
		"power-cut":       "All servers lose power, and with it any writes that were not synced.",
		"long-outage":     "All servers lose power for hours or days.",
		"pause":           "@ is paused, and will then process all packets that have queued up.",
		"pause-leader":    "The leader, @, is paused, and resumes believing that it is still the leader.",
		"pause-when":      "@ is paused in the middle of an operation.",
		"suspend":         "@'s machine is suspended, which also stops its clock.",
		"oversleep":       "The leader, @, is paused and isolated, and its timers fire late afterwards.",
		"resign":          "@ shuts down gracefully and restarts.",
		"orphan":          "The disk of @ hangs while it installs a snapshot, and the leader crashes.",
	}},
	{"network", "network", map[plan.FaultKind]string{
		"partition":         "The network partitions the servers into two groups.",
		"groups":            "The network partitions the servers into three or more groups.",
		"bridge":            "The network splits in two, and only @ reaches both sides.",
		"ring":              "Each server reaches only its neighbours in a ring.",
		"one-way":           "Packets from @ do not reach the other servers.",
		"deaf":              "Packets from the other servers do not reach @.",
		"cut-link":          "The link between @ and another server is cut.",
		"flap":              "One of @'s links goes down and up repeatedly.",
		"isolate":           "@ is cut off from the other servers. Clients still reach it.",
		"isolate-next":      "@, the likely next leader, is cut off from the other servers.",
		"isolate-when":      "@ is cut off from the other servers in the middle of an operation.",
		"isolate-in-change": "@ is cut off in the middle of a membership change.",
		"split-in-change":   "During a membership change, a partition leaves @ just short of a quorum.",
		"clog":              "Packets on @'s links are held back, and then arrive in a burst.",
		"swizzle":           "Several servers' links stall one by one, and recover in a different order.",
		"loss-burst":        "@'s links drop many packets.",
		"dup-burst":         "@'s links duplicate many packets.",
		"late-burst":        "@'s links deliver many packets a second time, much later.",
		"slow-burst":        "@'s links delay packets.",
		"late-acks":         "Responses to the leader, @, are increasingly delayed, and then its packets are lost.",
		"peer-reset":        "@'s connections to other servers are reset.",
		"late-votes":        "The leader crashes, and the votes for its successor are slow.",
		"echo":              "The leader is replaced, and that election's votes are delivered again later.",
		"depose":            "The leader, @, stops receiving packets just after it proposes a command.",
	}},
	{"disks", "disk", map[plan.FaultKind]string{
		"slow-disk":        "The disk of @ is very slow.",
		"stall":            "@'s disk hangs, while its network still works.",
		"stall-under-load": "The disk of the leader, @, hangs while commands keep arriving.",
		"torn-save":        "@ will crash in the middle of a write to its disk.",
		"fsync-error":      "An fsync will fail on @, which then can't know what was written.",
		"no-space":         "The disk of @ is nearly full.",
		"read-error":       "The disk of @ cannot be read.",
		"rot":              "Data on @'s disk is corrupted.",
		"wipe":             "@'s disk is wiped.",
		"bad-export":       "The next snapshot that @ creates is corrupt.",
		"lost-row":         "A row vanishes from the disk of @.",
		"wrong-row":        "@ writes a wrong row with a valid checksum.",
		"bad-start":        "All servers crash, and some cannot read their disks when they start.",
		"no-files":         "@ restarts while it is unable to open files.",
		"lost-suffix":      "@'s disk will lose writes that it has reported as synced.",
		"old-image":        "@'s disk is copied, so that it can be rolled back later.",
		"clone":            "@ restarts with a copy of another server's disk.",
		"rot-read":         "An old message is corrupted on @ just before a client reads it.",
		"rot-export":       "@ loses a row while it writes a snapshot.",
		"rot-install":      "@ loses a row while it installs a snapshot.",
		"rot-stage":        "A snapshot is corrupted on @'s disk during its transfer.",
		"rot-log":          "@ crashes, and one of its log entries is corrupted.",
		"read-condemned":   "@ receives a read just after it detects that its data is corrupt.",
		"lying-disk":       "@'s disk reports writes as synced but loses them, which Raft can't survive.",
		"purges-fail":      "@ cannot purge erased texts from its disk.",
		"bad-copies":       "Some uploaded files are corrupted or lost on @.",
		"bad-file":         "An uploaded file is corrupted on all servers, or on all but one.",
		"slow-copies":      "@'s file transfers from other servers are delayed.",
		"files-away":       "The disk with uploaded files is not mounted on @, or on any server.",
	}},
	{"clocks", "clock", map[plan.FaultKind]string{
		"clock-jump":   "The wall clock of @ jumps.",
		"clock-freeze": "The wall clock of @ stops.",
		"clock-drift":  "The timers of @ run up to 5 % fast or slow.",
		"days-pass":    "The leader's clock jumps ahead by hours or days.",
		"year-ahead":   "The leader's wall clock is a year ahead.",
	}},
	{"clients", "client", map[plan.FaultKind]string{
		"client-crash":       "@'s client crashes, and will resend its pending commands after a restart.",
		"client-crash-when":  "@'s client crashes while it is sending or receiving.",
		"client-die":         "@'s client crashes at a precisely chosen point.",
		"stream-reset":       "@'s connections are reset.",
		"client-cut":         "@ reaches only some of the servers.",
		"leader-unreachable": "@ cannot reach the leader, and asks followers to forward commands.",
		"client-stall":       "@'s client hangs, and then resumes with stale state.",
		"client-slow":        "@'s network is slow.",
	}},
	{"operators", "operator", map[plan.FaultKind]string{
		"add-server":        "An operator adds servers to the cluster.",
		"replace-server":    "An operator replaces @ with a new server.",
		"remove-server":     "An operator removes @ from the cluster.",
		"move-server":       "@ restarts at another address.",
		"lead":              "An operator transfers leadership to @.",
		"late-join":         "A new server tries to join with a token that is about to expire.",
		"wrong-change":      "An operator requests a mistaken membership change.",
		"older-join":        "A server of an older version tries to join.",
		"lost-newcomer":     "A new server is cut off as soon as it joins, and is replaced.",
		"downgrade":         "An operator installs the previous version on @.",
		"upgrade":           "An operator upgrades each server, and then enables the new features.",
		"automatic-upgrade": "Nobody enables the new features, so the servers must do that after a waiting period.",
		"copy-returns":      "Some uploaded files on @ are destroyed, and an operator puts them back.",
		"files-full":        "The volume for uploaded files fills up on @, or on all servers.",
		"unreadable-copies": "The uploaded files on @ cannot be read for a while.",
		"declare-lost":      "An operator declares an uploaded file lost.",
		"sign-out":          "An operator signs out the account that sent the latest command.",
		"set-bucket":        "An operator changes the bucket in which files are stored.",
	}},
	{"services", "service", map[plan.FaultKind]string{
		"bucket-outage":    "The S3 bucket that stores the files stops responding.",
		"bucket-uneven":    "The S3 bucket fails for some files or servers, and recovers gradually.",
		"push-uneven":      "Push services fail for some devices, and recover gradually.",
		"provider-uneven":  "The SSO provider fails for some users, and recovers gradually.",
		"bad-object":       "A file in the S3 bucket is corrupted or lost.",
		"push-outage":      "A push service misbehaves.",
		"push-forgets":     "A push service forgets a subscription.",
		"provider-away":    "The SSO provider stops responding.",
		"provider-refuses": "The SSO provider rejects all token refreshes.",
	}},
	{scenarios, "scenario", map[plan.FaultKind]string{
		"backup-restore":     "@ creates a backup, from which the final phase restores the cluster.",
		"cluster-rollback":   "The final phase will roll back the disks of all servers.",
		"timed-changes":      "The final phase will measure how long membership changes take.",
		"founded-with-rooms": "The cluster raises its feature level as soon as all servers support that.",
		"old-release":        "The cluster begins with an earlier release of Parley.",
		"successor":          "In the final phase, the servers will contact a cluster that was restored from their data.",
		"rough-restores":     "The final phase will restore the cluster while old servers still respond to devices.",
		"held-changes":       "In the final phase, the leader will be partitioned during membership changes.",
		"incident":           "In the final phase, a new cluster will recover from a lasting failure or from lost data.",
		"swarm":              "In the final phase, three users will use a few features heavily.",
		"meet-job":           "In the final phase, commands will interfere with a background job.",
		"few-identifiers":    "Clients take keys and names from a small pool, so that these collide.",
		"unattended":         "When the faults end, the cluster must recover before anyone upgrades or restarts a server.",
		"old-values":         "Users repeat old requests, including some with expired or revoked values.",
		"one-account":        "Users direct most of their commands at one account.",
		"one-room":           "Users direct most of their commands at one room.",
		"one-message":        "Users direct most of their commands at one message.",
	}},
}
