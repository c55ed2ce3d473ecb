//go:build linux

package storm

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
	"parley/realnet/offline"
)

// storeContents is the content of a server's store after applying its whole log.
type storeContents struct {
	name string
	end  raft.Mark
	rows []row.Row // sorted by table and key
}

// compareRows kills the members once their logs are equal, and compares their rows directly instead of trusting their
// digests.
func (s *storm) compareRows() error {
	var stores []storeContents
	err := s.await("the servers to stop at the same entry", func() error {
		if err := s.checkLogsEqual(); err != nil {
			return err
		}
		restart, err := s.stopServers(syscall.SIGKILL, s.members()...)
		if err == nil {
			stores, err = s.readStores()
		}
		if err == nil && slices.ContainsFunc(stores, func(c storeContents) bool {
			return c.end.Index != stores[0].end.Index || c.end.Term != stores[0].end.Term
		}) {
			if err = restart(); err == nil {
				return errors.New("an entry came just before the kill") // such as a lease expiry
			}
		}
		if err != nil {
			s.fail(err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, other := range stores[1:] {
		if err := firstDifference(stores[0], other); err != nil {
			return err
		}
	}
	s.printStat("data", "%d rows at entry %d, equal on %v", len(stores[0].rows), stores[0].end.Index, s.members())
	return nil
}

// checkLogsEqual returns an error unless all members have stored and applied the same log.
func (s *storm) checkLogsEqual() error {
	statuses, err := s.statuses()
	for _, status := range statuses {
		if want := statuses[0].GetLast(); status.GetLast() != want || status.GetDurable() != want {
			return fmt.Errorf("n%d has entries up to %d and rows up to %d, n%d has entries up to %d",
				status.GetId(), status.GetLast(), status.GetDurable(), statuses[0].GetId(), want)
		}
	}
	return err
}

func (s *storm) readStores() (list []storeContents, err error) {
	for _, v := range s.members() {
		c := storeContents{name: v.String()}
		err := offline.ReadWhole(s.ctx, v.dir, s.dir, func(w *offline.Whole) error {
			spool, err := w.Store.Export()
			if err != nil {
				return err
			}
			c.end = offline.LogEnd(w.Found)
			err = store.ReadSnapshot(spool.Snapshot(), spool.Load, store.Catalogue(), func(r row.Row) error {
				c.rows = append(c.rows, row.Row{Table: r.Table, Values: slices.Clone(r.Values)})
				return nil
			})
			return errors.Join(err, spool.Close())
		})
		if err != nil {
			return nil, fmt.Errorf("read the data of %v: %w", v, err)
		}
		list = append(list, c)
	}
	return list, nil
}

func firstDifference(a, b storeContents) error {
	for i := range max(len(a.rows), len(b.rows)) {
		if i < min(len(a.rows), len(b.rows)) && a.rows[i].Table == b.rows[i].Table &&
			slices.Equal(a.rows[i].Values, b.rows[i].Values) {
			continue
		}
		return fmt.Errorf("the servers' data differs at entry %d, first in row %d:\n  %s\n  %s",
			a.end.Index, i+1, a.describe(i), b.describe(i))
	}
	return nil
}

func (c storeContents) describe(i int) string {
	if i >= len(c.rows) {
		return c.name + " has no more rows"
	}
	r := c.rows[i]
	var columns []string
	for j, column := range r.Table.Columns {
		if column.Kind == row.Int {
			columns = append(columns, fmt.Sprintf("%s=%d", column.Name, r.Values[j].Int))
		} else {
			columns = append(columns, fmt.Sprintf("%s=%.60q", column.Name, r.Values[j].Str))
		}
	}
	return fmt.Sprintf("%s has %s(%s)", c.name, r.Table.Name, strings.Join(columns, " "))
}
