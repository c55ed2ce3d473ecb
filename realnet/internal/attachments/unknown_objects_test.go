package attachments

import "testing"

// Unknown objects are kept for 30 days from the first sign of a restore or a clone, and not otherwise.
func TestUnknownObjectsAreKeptAfterARestoreOrAMove(t *testing.T) {
	const now = 1000
	until := now + KeepUnknownFor.Milliseconds()
	usual := bucketUse{Machine: "a", Epoch: 1}
	for _, c := range []struct {
		name   string
		before bucketUse
		seen   bucketSighting
		want   int64
	}{
		{"first listing", bucketUse{}, bucketSighting{machine: "a", epoch: 1}, 0},
		{"same machine", usual, bucketSighting{machine: "a", epoch: 1}, 0},
		{"another machine", usual, bucketSighting{machine: "b"}, until},
		{"recovered in place", usual, bucketSighting{machine: "a", epoch: 7}, until},
		{"restored", bucketUse{}, bucketSighting{machine: "a", epoch: 7}, until},
		{"long after a restore", bucketUse{"a", 7, 500}, bucketSighting{machine: "a", epoch: 7}, 500},
		{"identical clone", usual, bucketSighting{machine: "a", epoch: 1, hasFutureObject: true}, until},
		{"the same object again", bucketUse{"a", 1, 2000}, bucketSighting{"a", 1, now, true}, 2000},
	} {
		c.seen.date = now
		if got := c.before.after(c.seen).KeepUntilDate; got != c.want {
			t.Errorf("%s: kept until %d, want %d", c.name, got, c.want)
		}
	}
}
