package status

import (
	"fmt"
	"io"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/server/longtask"
	"parley/realnet/wire"
)

// taskView is the progress of a long operation, such as a backup or a snapshot transfer.
type taskView struct {
	Name   string `json:"name"`
	Done   int64  `json:"done"`
	Total  int64  `json:"total"`             // 0 if unknown
	LeftMs int64  `json:"left_ms,omitempty"` // estimated time remaining
}

func tasksOf(r *wire.StatusReply) (tasks []taskView) {
	for _, t := range r.GetTasks() {
		tasks = append(tasks, taskView{t.GetName(), t.GetDone(), t.GetTotal(), t.GetLeftMs()})
	}
	return tasks
}

// printTasks prints the progress of each server's long operations.
func (v *View) printTasks(w io.Writer) {

	for _, m := range v.Members {
		for _, t := range m.Tasks {
			r := longtask.Report{Done: t.Done, Total: t.Total, Left: time.Duration(t.LeftMs) * time.Millisecond}
			fmt.Fprintf(w, "%s is %s: %s\n", m.ID, cli.OneLine(t.Name), r.Progress())
		}
	}
}
