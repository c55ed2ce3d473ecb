package bucket

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/lifecycle"
)

// Operators may enable versioning on purpose, so that a stolen key can't erase the bucket. If a lifecycle rule expires
// old versions, erased data still disappears, so such a bucket needs no warning.

// versionExpiryCache caches whether the bucket's lifecycle rules expire old versions.
type versionExpiryCache struct {
	mu      sync.Mutex
	hasRule bool
	readAt  time.Time
}

// lifecycleInterval is the shortest time between two requests for the rules.
const lifecycleInterval = time.Hour

func (b *Bucket) expiresOldVersions() bool {
	b.expiry.mu.Lock()
	defer b.expiry.mu.Unlock()
	return b.expiry.hasRule
}

// readLifecycle refreshes expiresOldVersions. Credentials that may not read the rules count as having none.
func (b *Bucket) readLifecycle(ctx context.Context) {
	if !b.mayHaveOldVersions() {
		return
	}
	e := &b.expiry
	e.mu.Lock()
	isDue := time.Since(e.readAt) >= lifecycleInterval
	if isDue {
		e.readAt = time.Now()
	}
	e.mu.Unlock()
	if !isDue {
		return
	}
	var config *lifecycle.Configuration
	err := b.request(ctx, func(c *minio.Core) (err error) {
		config, err = c.GetBucketLifecycle(ctx, b.location.bucket)
		return err
	})
	e.mu.Lock()
	defer e.mu.Unlock()
	e.hasRule = err == nil && slices.ContainsFunc(config.Rules, b.location.hasOldVersionsExpiredBy)
}

// hasOldVersionsExpiredBy reports whether a rule expires every noncurrent version under the prefix.
func (l Location) hasOldVersionsExpiredBy(r lifecycle.Rule) bool {
	filter := r.RuleFilter
	isSelective := !filter.And.IsEmpty() || !filter.Tag.IsEmpty() || filter.ObjectSizeLessThan+filter.ObjectSizeGreaterThan > 0
	expiration := r.NoncurrentVersionExpiration
	expiresAll := expiration.NoncurrentDays > 0 && expiration.NewerNoncurrentVersions == 0
	return r.Status == "Enabled" && expiresAll && !isSelective && strings.HasPrefix(l.key(""), r.Prefix+filter.Prefix)
}
