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
			"scheduled messages and reminders are on hold because this cluster was restored. Once the old cluster is permanently shut down, run parleyd confirm-restore")
	}
	if st.OverdueMs >= overdueWarningDelay.Milliseconds() {
		warn("scheduled messages overdue",
			fmt.Sprintf("a scheduled message is %d minutes overdue. Check the servers' clocks, their disk space and the send-rate setting",
				st.OverdueMs/time.Minute.Milliseconds()))
	}
}
