package sqlite

import (
	"encoding/binary"
	"errors"
	"maps"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"parley/core/row"
)

// tree is one table of the file, to be read by several at once: each child of its root is a part.
type tree struct {
	file  *pageFile
	table *row.Table // nil: only its pages matter here
	root  uint32
	node  treePage
	parts []*pageWalk
}

func add(to *row.Digest, d row.Digest) {
	for i := range d {
		to[i] += d[i]
	}
}

// readPages reads all replicated rows from the pages, and gives the hot ones in the order of their tables. After
// errUnsound SQLite has to look. Any other error is the disk's.
func (s *Store) readPages(roots map[string]uint32) (hot []row.Row, err error) {
	size, err := s.disk.Size(s.path)
	if err != nil {
		return nil, err
	}
	if err := s.openPages(); err != nil {
		return nil, err
	}
	s.wiped = false
	p, err := pagesOf(s.pages, size)
	if err != nil {
		return nil, err
	}
	p.task = s.tasks.Start("checking the database", 0, size)
	defer p.task.End()
	hot, digest, err := p.rows(s.tables, roots)
	if err == nil && digest != s.head.digest {
		err = errUnsound
	}
	s.wiped = err == nil && !p.stale.Load()
	return hot, err
}

// openPages opens the database beside SQLite. It is closed with the store: to close any file drops the locks that some
// systems keep for SQLite's.
func (s *Store) openPages() (err error) {
	if s.pages == nil {
		s.pages, err = s.disk.Open(s.path, os.O_RDONLY)
	}
	return err
}

// rows reads a database whose tables begin at roots. It gives the hot rows, and what all come to.
func (p *pageFile) rows(tables []*row.Table, roots map[string]uint32) (hot []row.Row, digest row.Digest, err error) {
	trees, err := p.trees(tables, roots)
	if err != nil {
		return nil, digest, err
	}
	if err := errors.Join(readTrees(trees), p.free()); err != nil {
		return nil, digest, err
	}
	for i := range trees {
		all, err := trees[i].join()
		if err != nil {
			return nil, digest, err
		}
		add(&digest, all.rows)
		hot = append(hot, all.hot...)
	}
	if !p.allUsed() {
		return nil, digest, errUnsound
	}
	return hot, digest, nil
}

// roots says at which page each table begins.
func (c *conn) roots() (map[string]uint32, error) {
	s, err := c.prepare("SELECT name, rootpage FROM sqlite_schema")
	if err != nil {
		return nil, err
	}
	roots := map[string]uint32{"sqlite_schema": 1}
	return roots, s.ints().each(func(s *stmt) error {
		name, _ := s.column(0, row.Text)
		page, _ := s.column(1, row.Int)
		roots[name.Str] = uint32(page.Int)
		return nil
	})
}

// trees opens the roots of all there are, those of tables first and in their order.
func (p *pageFile) trees(tables []*row.Table, roots map[string]uint32) ([]tree, error) {
	if p.lastRoot != 0 && p.lastRoot != slices.Max(slices.Collect(maps.Values(roots))) {
		return nil, errUnsound
	}
	var list []tree
	for _, t := range tables {
		if _, made := roots[t.Name]; made || !t.Later {
			list = append(list, tree{file: p, table: t, root: roots[t.Name]})
		}
	}
	for name, root := range roots {
		if !slices.ContainsFunc(tables, func(t *row.Table) bool { return t.Name == name }) {
			list = append(list, tree{file: p, root: root})
		}
	}
	for i := range list {
		t := &list[i]
		var err error
		if t.node, err = (&pageWalk{pageFile: p}).open(t.root); err != nil {
			return nil, err
		}
		if t.table != nil && t.node.rowid() != t.table.Sequential || !p.mapped(t.root, rootPage, 0) {
			return nil, errUnsound
		}
		for range t.node.children() {
			t.parts = append(t.parts, &pageWalk{pageFile: p, table: t.table})
		}
	}
	return list, nil
}

// children are the pages below n.
func (n *treePage) children() (pages []uint32) {
	if n.leaf() {
		return nil
	}
	for i := range n.cells {
		pages = append(pages, binary.BigEndian.Uint32(n.cell(i)))
	}
	return append(pages, n.right)
}

// readTrees has all parts read, by as many as there are processors.
func readTrees(trees []tree) error {
	var jobs []func() error
	for i := range trees {
		for k, page := range trees[i].node.children() {
			jobs = append(jobs, func() error { return trees[i].parts[k].walk(page, 1) })
		}
	}
	var next atomic.Int64
	errs := make([]error, runtime.GOMAXPROCS(0))
	var workers sync.WaitGroup
	for i := range errs {
		workers.Go(func() {
			for k := int(next.Add(1)) - 1; k < len(jobs) && errs[i] == nil; k = int(next.Add(1)) - 1 {
				errs[i] = jobs[k]()
			}
		})
	}
	workers.Wait()
	return errors.Join(errs...)
}

// join puts the parts together with what is in the root itself.
func (t *tree) join() (*pageWalk, error) {
	all := &pageWalk{pageFile: t.file, table: t.table}
	for i := range t.node.cells {
		cell := t.node.cell(i)
		if !t.node.leaf() {
			if err := all.follow(t.parts[i]); err != nil {
				return nil, err
			}
			cell = cell[4:]
		}
		if err := all.visit(&t.node, cell); err != nil {
			return nil, err
		}
	}
	if t.node.leaf() {
		return all, nil
	}
	return all, all.follow(t.parts[t.node.cells])
}

// follow adds a part whose keys come next.
func (w *pageWalk) follow(next *pageWalk) error {
	if w.any && next.any && w.id >= next.firstID ||
		w.last != nil && next.first != nil && row.CompareKeys(w.table, w.last, next.first) >= 0 {
		return errUnsound
	}
	if next.any {
		w.id, w.any = next.id, true
	}
	if next.first != nil {
		w.last = next.last
	}
	add(&w.rows, next.rows)
	w.hot = append(w.hot, next.hot...)
	return w.level(next.deep)
}
