package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// Bucket is an object storage location for attachments. Its credentials are not replicated: each server has its own.
type Bucket struct {
	Since  uint64 // log index of the SetBucket; 0 if no bucket was ever set
	URL    string // empty if files are stored on the servers' disks
	Folder string // path in the bucket, which separates clusters that use the same URL
	Epoch  uint64 // epoch of the cluster that may write; a restore changes the epoch
}

// FolderURL returns the URL of the folder, or "" if files are stored on the servers' disks.
func (b Bucket) FolderURL() string {
	if b.URL == "" {
		return ""
	}
	path, _, _ := strings.Cut(b.URL, "?")
	return strings.TrimSuffix(path, "/") + "/" + b.Folder + b.URL[len(path):]
}

// SetBucket is an operator command that moves files to this bucket, or back to the servers' disks if URL is empty. The
// Folder of the first SetBucket is permanent. The command does nothing if URL and Epoch are unchanged.
type SetBucket struct {
	URL    string
	Folder string
	Epoch  uint64
}

const maxBucketURL = 1000 // maximum bytes of the URL and folder together

func (SetBucket) info() Info {
	return Info{Kind: 52, Name: "setbucket", Level: Teams, From: FromOperators, Rate: Unlimited}
}

func (c SetBucket) fields(v *codec.Visitor) Command {
	v.Text(&c.URL, &c.Folder)
	v.Number(&c.Epoch)
	return c
}

func (c SetBucket) apply(s *State, x execution) {
	old := s.files.Bucket()
	b := Bucket{x.at.Index, strings.Clone(c.URL), cmp.Or(old.Folder, strings.Clone(c.Folder)), c.Epoch}
	switch {
	case b.URL == old.URL && (b.Epoch == old.Epoch || b.URL == ""):
	case !b.wellFormed():
		x.out.Result.Code = BadSetting
	default:
		s.files.buckets = append(s.files.buckets, b)
		s.files.totals.InBucket = FileCount{}
		s.touchRow(bucketTable, rowKey{b.Since})
	}
}

func (c SetBucket) audit(*Outcome) string {
	return "set the bucket for files to " + cmp.Or(c.URL, "none")
}

func (b *Bucket) wellFormed() bool {
	return b.Folder != "" && len(b.URL)+len(b.Folder) <= maxBucketURL && chars.ValidLine(b.URL) && chars.ValidLine(b.Folder)
}

// Bucket returns the most recently set bucket.
func (fs *Files) Bucket() Bucket { return fs.bucket() }

func (fs *Files) bucket() Bucket {
	if len(fs.buckets) == 0 {
		return Bucket{}
	}
	return fs.buckets[len(fs.buckets)-1]
}

// BucketSetAt returns the current or former bucket that was set at this log index, or the zero value.
func (fs *Files) BucketSetAt(since uint64) Bucket {
	if i := slices.IndexFunc(fs.buckets, func(b Bucket) bool { return b.Since == since }); i >= 0 {
		return fs.buckets[i]
	}
	return Bucket{}
}

// bucketTable also stores former buckets, because a file is read from its old bucket until it has been moved.
var bucketTable = &row.Table{
	Name: "bucket", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(Bucket)),
}

func (b *Bucket) columns(c *columnVisitor) {
	c.number("since", &b.Since)
	c.number("epoch", &b.Epoch)
	c.text("url", &b.URL)
	c.text("folder", &b.Folder)
}

var bucketState = &table{
	// Rows are validated when they are set or loaded, so the consistency check skips this table.
	Table: bucketTable, forget: outlivesAccounts, check: checkedElsewhere,
	loadRow: func(s *State, v []row.Value) error { return s.files.loadBucket(v) }, level: Teams,
	rowAt: func(s *State, key rowKey) (row.Row, bool) { return s.files.BucketSetAt(key[0]).row(), true },
	rows: func(s *State, each func(row.Row)) {
		for _, b := range s.files.buckets {
			each(b.row())
		}
	},
	restore: restoresOnceConfirmed,
}

func (b Bucket) row() row.Row { return rowOf(bucketTable, &b) }

// BucketsOf decodes the object storage buckets from a list of database rows, ignoring rows of other tables.
func BucketsOf(rows []row.Row) ([]Bucket, error) {
	var files Files
	err := loadAll(slices.DeleteFunc(slices.Clone(rows), func(r row.Row) bool { return r.Table != bucketTable }),
		bucketTable, files.loadBucket)
	return files.buckets, err
}

func (fs *Files) loadBucket(v []row.Value) error {
	var b Bucket
	readRow(v, &b)
	if b.Since <= fs.Bucket().Since || !b.wellFormed() {
		return fmt.Errorf("the bucket of entry %d is out of order, or has a bad URL", b.Since)
	}
	fs.buckets = append(fs.buckets, b)
	return nil
}
