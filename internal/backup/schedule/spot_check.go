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

// spotChecks is the state of those requests.
type spotChecks struct {
	at          time.Time // of the last one, or of the last listing
	wantsOldest bool      // the next one is for the oldest backup
}

// spotCheckFails makes the next request if it is due, and reports whether the bucket must be listed.
func (s *scheduler) spotCheckFails(ctx context.Context) bool {
	store, canAsk := s.folder.store.(objstore.Sizer)
	head, _ := s.logHead()
	isDue := s.now().Sub(s.spotChecks.at).Abs() >= spotCheckInterval
	if !canAsk || head.Series == "" || !isDue || s.blockedBy != nil {
		return false
	}
	b := s.folder.find(s.plan.last)
	if s.spotChecks.wantsOldest {
		for _, older := range slices.Backward(s.folder.files) {
			if s.folder.hasComparableIndex(older) {
				b = older
				break
			}
		}
	}
	s.spotChecks = spotChecks{s.now(), !s.spotChecks.wantsOldest}
	if !b.isIntact(s.now()) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, spotCheckTimeout)
	defer cancel()
	size, err := store.Size(ctx, b.name)
	if failure, is := errors.AsType[*objstore.ServiceError](err); (is && failure.IsTemporary) || ctx.Err() != nil {
		return false // an outage shows in the uploads
	}
	return err != nil || size != b.info.Size
}
