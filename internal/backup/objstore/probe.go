package objstore

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"parley/internal/sys/bounded"
)

// Probe checks that a Store lists and returns a new file immediately. A store that can't delete the file still works for
// backups, so that error is returned separately.
func Probe(ctx context.Context, s Store) (notRemoved, err error) {
	name := "parley-probe-" + rand.Text() // also the file's contents
	if err := s.Put(ctx, name, int64(len(name)), strings.NewReader(name)); err != nil {
		return nil, err
	}
	err = readProbe(ctx, s, name)
	return s.Remove(context.WithoutCancel(ctx), name), err
}

func readProbe(ctx context.Context, s Store, name string) error {
	entries, err := s.List(ctx, "")
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(entries, func(e Entry) bool { return e.Name == name }) {
		return fmt.Errorf("%s was written, but it is not listed", s.Path(name))
	}
	r, err := s.Get(ctx, name)
	if err != nil {
		return err
	}
	defer r.Close()
	got, err := bounded.Head(r, int64(len(name))+1)
	if err == nil && string(got) != name {
		err = fmt.Errorf("%s was written, but reading it returns other bytes", s.Path(name))
	}
	return err
}
