package report

import (
	"cmp"
	"strings"

	"parley/sim/plan"
)

// summarySentence describes a fault in the fixed wording of Summary.
func summarySentence(f plan.Fault) string {
	family, text := ExplainFault(f.Kind, string(f.On))
	if family == "" {
		return "The fault " + string(f.Kind) + " strikes " + cmp.Or(string(f.On), "the cluster") + "."
	}
	return cmp.Or(strings.ReplaceAll(summarySentences[f.Kind], "@", string(f.On)), text)
}

// summarySentences holds Summary's sentences for the faults that faultFamilies describes differently.
var summarySentences = map[plan.FaultKind]string{
	"crash":             "@ crashes. It loses its memory and will restart from its disk.",
	"crash-when":        "@ crashes in the middle of its work. It restarts from its disk.",
	"crash-midway":      "@ will crash with only a part of its next step done.",
	"crash-in-change":   "@ crashes between two steps of a change of members.",
	"die":               "@ crashes at an exact step.",
	"kill-winners":      "Whoever wins an election crashes soon after.",
	"rolling":           "The servers restart, one after the other.",
	"power-cut":         "All servers lose power. Only what their disks have synced is left.",
	"pause":             "@ is paused. It wakes to all that has arrived meanwhile.",
	"pause-leader":      "The leader, @, is paused, and wakes believing that it still leads.",
	"pause-when":        "@ is paused in the middle of its work.",
	"suspend":           "The machine of @ is frozen, and its clock stops too.",
	"oversleep":         "The leader, @, is paused and cut off, and its timers wake last.",
	"resign":            "@ is shut down in good order, and started again.",
	"partition":         "Each server falls on one side of a partition. No packet crosses it.",
	"groups":            "The servers fall into three or more groups that cannot reach each other.",
	"flap":              "A link of @ goes down and up, again and again.",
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
	"echo":              "The leader leaves, and the votes of that election arrive again later.",
	"depose":            "The leader, @, stops hearing the others just after it has proposed a command.",
	"stall":             "The disk of @ hangs, while its network works.",
	"stall-under-load":  "The disk of the leader, @, hangs while commands keep coming.",
	"fsync-error":       "A sync will fail on @, which cannot know what was written.",
	"rot":               "Data on the disk of @ is damaged. The server has to notice that.",
	"wipe":              "@ loses all that is on its disk.",
	"bad-export":        "The next snapshot that @ makes is damaged.",
	"no-files":          "@ restarts while it can open no file.",
	"lost-suffix":       "The disk of @ will forget writes that it has confirmed.",
	"old-image":         "The disk of @ is copied, so that it can be put back to this old state.",
	"rot-read":          "An old message is damaged on @, just before somebody reads it.",
	"rot-stage":         "A snapshot is damaged on the disk of @ while it arrives.",
	"rot-log":           "@ crashes, and an entry of its log is damaged.",
	"read-condemned":    "@ is asked to read just after it has found its data damaged.",
	"lying-disk":        "The disk of @ confirms writes that it does not keep. No protocol survives that.",
	"bad-copies":        "Some uploaded files are damaged or lost on @.",
	"bad-file":          "An uploaded file is damaged on all servers, or on all but one.",
	"slow-copies":       "The files that @ fetches from other servers are held up.",
	"clock-freeze":      "The wall clock of @ stands still.",
	"days-pass":         "Hours or days pass at once on the leader's clock.",
	"client-crash":      "The client of @ crashes, and restarts with the commands in its outbox.",
	"client-crash-when": "The client of @ crashes between two steps of its outbox or its feed.",
	"client-die":        "The client of @ crashes at an exact step.",
	"stream-reset":      "The connections of @ break.",
	"client-stall":      "The client of @ stalls, and then resumes with stale state.",
	"client-slow":       "The network of @ is slow.",
	"move-server":       "@ is stopped, and comes back at another address.",
	"lead":              "An operator asks that @ become the leader.",
	"wrong-change":      "An operator makes a mistake in a change of members.",
	"upgrade":           "An operator restarts each server with the new version, and raises the feature level.",
	"bucket-outage":     "The bucket with the files does not answer.",
	"bucket-uneven":     "The bucket fails for some files or servers, and recovers for one after another.",
	"push-uneven":       "Push services fail for some devices, and recover for one after another.",
	"provider-uneven":   "The company's sign-in provider fails for some people, and recovers for one after another.",
	"bad-object":        "A file in the bucket is damaged or lost.",
	"provider-away":     "The company's sign-in provider does not answer.",
	"provider-refuses":  "The company's sign-in provider refuses all renewals.",
}
