package cluster

import (
	"cmp"
	"sync"
)

// atOnce is how many commands Together has open. They share their round trips and the syncs of all disks.
const atOnce = 16

// Together calls do for 0 to n-1, several at once. It is for commands whose order does not matter. After an error it
// begins no further group, and gives the first error.
func Together(n int, do func(i int) error) error {
	for first := 0; first < n; first += atOnce {
		errs := make([]error, min(atOnce, n-first))
		var group sync.WaitGroup
		for i := range errs {
			group.Go(func() { errs[i] = do(first + i) })
		}
		group.Wait()
		if err := cmp.Or(errs...); err != nil {
			return err
		}
	}
	return nil
}
