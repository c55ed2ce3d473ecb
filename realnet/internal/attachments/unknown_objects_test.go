package attachments

import "testing"

// Unknown objects are kept for 30 days from the first sign of a restore or a clone, and not otherwise.
func TestUnknownObjectsAreKeptAfterARestoreOrAMove(t *testing.T) {
	const now = 1000
	until := now + unknownObjectRetention.Milliseconds()
	usual := bucketUse{Machine: "a", Epoch: 1}
	for _, c := range []struct {
		name   string
		before bucketUse
		seen   bucketObservation
		want   int64
	}{
		{"first listing", bucketUse{}, bucketObservation{machine: "a", epoch: 1}, 0},
		{"same machine", usual, bucketObservation{machine: "a", epoch: 1}, 0},
		{"another machine", usual, bucketObservation{machine: "b"}, until},
		{"recovered in place", usual, bucketObservation{machine: "a", epoch: 7}, until},
		{"restored", bucketUse{}, bucketObservation{machine: "a", epoch: 7}, until},
		{"long after a restore", bucketUse{"a", 7, 500}, bucketObservation{machine: "a", epoch: 7}, 500},
		{"identical clone", usual, bucketObservation{machine: "a", epoch: 1, hasFutureObject: true}, until},
		{"the same object again", bucketUse{"a", 1, 2000}, bucketObservation{"a", 1, now, true}, 2000},
	} {
		c.seen.dateMs = now
		if got := c.before.update(c.seen).KeepUnknownUntilMs; got != c.want {
			t.Errorf("%s: kept until %d, want %d", c.name, got, c.want)
		}
	}
}
