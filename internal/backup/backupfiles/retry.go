package backupfiles

import (
	"context"
	"slices"
	"time"

	"parley/core/chat"
)

// A scheduled backup can leave a missing attachment to the next backup, but a restore runs only once. A restore
// therefore retries during a short outage of its attachment sources.

// retryPauses are the delays after successive rounds that copy nothing. The retries end when the list is used up.
var retryPauses = []time.Duration{time.Second, 2 * time.Second, 4 * time.Second, 8 * time.Second, 15 * time.Second}

// CopyWithRetries is like Copy, but tries again to copy the attachments whose sources had a temporary failure.
func CopyWithRetries(ctx context.Context, what string, files []chat.File, from Sources, to Target) ([]MissingFile, error) {
	var lost []MissingFile
	idleRounds := 0
	for round := 0; ; round++ {
		missing, err := Copy(context.WithValue(ctx, roundStartKey{}, time.Now()), what, files, from, to)
		if len(missing) < len(files) {
			idleRounds = 0
		}
		files = nil
		for _, m := range missing {
			if m.isTemporary && err == nil && idleRounds < len(retryPauses) {
				files = append(files, m.File)
			} else {
				lost = append(lost, m)
			}
		}
		if len(files) == 0 {
			return sortByID(lost), err
		}
		// Alternate the order, so that a few objects that always fail can't keep the others from being tried.
		if round%2 == 0 {
			slices.Reverse(files)
		}
		select {
		case <-time.After(retryPauses[idleRounds]):
			idleRounds++
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// roundStartKey is the context key of the time at which a round of CopyWithRetries began.
type roundStartKey struct{}

// isSourceStillSkipped reports whether a source that failed at the given time should still be skipped. Each new round of
// CopyWithRetries tries the source again.
func isSourceStillSkipped(ctx context.Context, failedAt time.Time) bool {
	round, _ := ctx.Value(roundStartKey{}).(time.Time)
	return time.Since(failedAt) < remoteBackoff && !failedAt.Before(round)
}
