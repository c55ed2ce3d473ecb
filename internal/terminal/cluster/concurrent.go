package cluster

import (
	"cmp"
	"sync"
)

// maxConcurrent is the number of requests that RunConcurrently has in flight. Concurrent commands share round trips and disk
// syncs.
const maxConcurrent = 16

// RunConcurrently calls do(i) for i from 0 to n-1, in concurrent batches, so it suits only commands whose order does not
// matter. After an error it starts no further batch and returns the first error.
func RunConcurrently(n int, do func(i int) error) error {
	for first := 0; first < n; first += maxConcurrent {
		errs := make([]error, min(maxConcurrent, n-first))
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
