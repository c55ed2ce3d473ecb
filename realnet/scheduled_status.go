package realnet

import (
	"fmt"
	"time"

	"parley/core/replica"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// overdueWarningDelay is how long a scheduled message may be overdue before the leader warns. It is longer than an
// account needs to send max-scheduled messages at the default send-rate.
const overdueWarningDelay = 10 * time.Minute

// describeScheduled adds the state of scheduled messages to a status. Only the leader adds warnings.
func describeScheduled(reply *wire.StatusReply, st *replica.ScheduledStatus) {
	if *st == (replica.ScheduledStatus{}) {
		return
	}
	reply.Scheduled = &wire.ScheduledStatus{
		Waiting: int64(st.Waiting), Failed: int64(st.Failed), Held: int64(st.Held), Unconfirmed: st.Unconfirmed,
		OverdueMs: st.OverdueMs,
	}
	if reply.Role != wire.Role_ROLE_LEADER {
		return
	}
	warn := func(topic, text string) { worker.AddClusterWarning(reply, topic, text) }
	if st.Unconfirmed {
		warn("scheduled messages unconfirmed",
			"this cluster was restored, and holds the scheduled messages and reminders of its backup "+
				"when they are due. If the old cluster never runs again, run parleyd confirm-restore")
	}
	if st.OverdueMs >= overdueWarningDelay.Milliseconds() {
		warn("scheduled messages overdue",
			fmt.Sprintf("by the leader's clock, a scheduled message has been due for %d minutes. "+
				"It waits for the clocks of most servers, for disk space and for its writer's send-rate. parleyd status compares the clocks",
				st.OverdueMs/time.Minute.Milliseconds()))
	}
}
