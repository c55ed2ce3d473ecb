package watchdog

import (
	"errors"
	"fmt"
	"os"
)

// SavePlan writes the plan of a stuck run to a temporary file, for runs that no seed reproduces. It returns the file's
// name, or a placeholder that explains the error.
func SavePlan(plan []byte) string {
	f, err := os.CreateTemp("", "endless-loop-*.json")
	if err == nil {
		_, err = f.Write(plan)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return fmt.Sprintf("<could not save the plan: %v>", err)
	}
	return f.Name()
}
