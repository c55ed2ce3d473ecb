package loopback

import "testing"

// No address is given twice. So many drawn by chance alone would have 16 pairs.
func TestReservedAddressesDiffer(t *testing.T) {
	seen := map[string]bool{}
	for range 4 {
		addresses, release, err := Reserve(100)
		if err != nil {
			t.Fatal(err)
		}
		defer release()
		for _, a := range addresses {
			seen[a] = true
		}
	}
	if len(seen) != 400 {
		t.Errorf("%d different addresses, want 400", len(seen))
	}
}
