package slackid

import (
	"slices"
	"testing"
)

// An id leads back to its numbers, only in its own cluster, and no text is both one number and a list.
func FuzzID(f *testing.F) {
	c := Of("00")
	f.Add("", uint64(1), uint64(1<<64-1))
	f.Add(c.ID('G', 0)+"Z1", uint64(36), uint64(0))
	f.Fuzz(func(t *testing.T, text string, a, b uint64) {
		one := c.ID('U', a)
		both := c.ListID('G', []uint64{a, b})
		if c.Number(one) != a || !slices.Equal(c.List(both), []uint64{a, b}) || Of("01").Number(one) != 0 ||
			Of("01").List(both) != nil {
			t.Errorf("%s or %s is read wrongly", one, both)
		}
		if c.Number(both) != 0 || c.List(one) != nil || (c.List(text) != nil && c.Number(text) != 0) {
			t.Errorf("%s, %s or %q has two meanings", one, both, text)
		}
	})
}
