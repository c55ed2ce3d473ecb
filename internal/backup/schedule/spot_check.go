package schedule

import (
	"context"
	"errors"
	"slices"
	"time"

	"parley/internal/backup/objstore"
)

// Segments are useless without a full backup, and uploads still succeed after a bucket has been emptied. Listing the
// bucket every minute would cost 22 cents a month, but asking for one object costs a twelfth of that. With continuous
// backup, the scheduler therefore asks in turn for its latest backup and for its oldest, which a lifecycle rule would
// delete first. It lists the bucket immediately if the response is unexpected.

const (
	spotCheckInterval = time.Minute
	spotCheckTimeout  = 10 * time.Second
)

// spotChecks is the state of the requests that check whether single backups still exist in a bucket.
type spotChecks struct {
	lastCheckAt  time.Time // time of the last spot check or listing
	isOldestNext bool      // the next spot check is for the oldest backup
}

// spotCheckFindsProblem checks that one backup still exists, if a check is due. It reports whether the bucket must be
// listed because the response was unexpected.
func (s *scheduler) spotCheckFindsProblem(ctx context.Context) bool {
	store, canAsk := s.folder.store.(objstore.Sizer)
	head, _ := s.lastUploadedHead()
	isDue := s.now().Sub(s.spotChecks.lastCheckAt).Abs() >= spotCheckInterval
	if !canAsk || head.Series == "" || !isDue || s.blockedBy != nil {
		return false
	}
	b := s.folder.find(s.plan.lastBackup)
	if s.spotChecks.isOldestNext {
		for _, older := range slices.Backward(s.folder.ownBackups) {
			if s.folder.hasComparableIndex(older) {
				b = older
				break
			}
		}
	}
	s.spotChecks = spotChecks{s.now(), !s.spotChecks.isOldestNext}
	if !b.isIntact(s.now()) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, spotCheckTimeout)
	defer cancel()
	size, err := store.Size(ctx, b.name)
	if failure, is := errors.AsType[*objstore.ServiceError](err); (is && failure.IsTemporary) || ctx.Err() != nil {
		return false // the failing uploads already report an outage
	}
	return err != nil || size != b.info.Size
}
