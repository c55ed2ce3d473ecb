package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/row"
)

// Bucket is a place outside the servers that keeps files. Its credentials are not replicated: each server has its own.
type Bucket struct {
	Since  uint64 // position of the SetBucket; 0: there never was one
	URL    string // empty: files are kept on the servers' disks
	Folder string // in the bucket. It keeps two clusters apart that were given the same URL
	Epoch  uint64 // of the cluster that may write there. A restored cluster has another one
}

// Place is the URL of the folder, or empty.
func (b Bucket) Place() string {
	if b.URL == "" {
		return ""
	}
	path, _, _ := strings.Cut(b.URL, "?")
	return strings.TrimSuffix(path, "/") + "/" + b.Folder + b.URL[len(path):]
}

// SetBucket is an operator's: files move to this bucket, or with an empty URL back to the disks. The Folder of the
// first one is kept for ever. If that is the bucket already, for the same Epoch, nothing happens.
type SetBucket struct {
	URL    string
	Folder string
	Epoch  uint64
}

const maxBucketURL = 1000 // bytes, with the folder

func (SetBucket) info() Info {
	return Info{Kind: 52, Name: "setbucket", Level: Teams, From: FromOperators, Rate: Unlimited}
}

func (c SetBucket) appendTo(b []byte) []byte {
	return appendNumber(appendText(appendText(b, c.URL), c.Folder), c.Epoch)
}

func (SetBucket) decode(r *reader) Command {
	return SetBucket{URL: r.text(), Folder: r.text(), Epoch: r.number()}
}

func (c SetBucket) apply(s *State, x execution) {
	old := s.Bucket()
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
	return b.Folder != "" && len(b.URL)+len(b.Folder) <= maxBucketURL && validLine(b.URL) && validLine(b.Folder)
}

// Bucket is the one that was set last.
func (s *State) Bucket() Bucket { return s.files.bucket() }

func (fs *files) bucket() Bucket {
	if len(fs.buckets) == 0 {
		return Bucket{}
	}
	return fs.buckets[len(fs.buckets)-1]
}

// BucketSince finds a bucket that is or was in force, or else gives zero.
func (s *State) BucketSince(since uint64) Bucket {
	if i := slices.IndexFunc(s.files.buckets, func(b Bucket) bool { return b.Since == since }); i >= 0 {
		return s.files.buckets[i]
	}
	return Bucket{}
}

// bucketTable keeps earlier buckets too, because files are read from there until they have moved.
var bucketTable = &row.Table{
	Name: "bucket", Key: 1, Hot: true, Later: true,
	Columns: append(numberColumns("since", "epoch"), row.Column{Name: "url", Kind: row.Text},
		row.Column{Name: "folder", Kind: row.Text}),
}

var bucketState = &table{
	Table: bucketTable, forget: outlivesAccounts, check: checkedElsewhere, // when they are set or loaded
	loadRow: (*State).loadBucket, salvage: salvagedAtTeams((*State).loadBucket),
	rowAt: func(s *State, key rowKey) (row.Row, bool) { return s.BucketSince(key[0]).row(), true },
	rows: func(s *State, each func(row.Row)) {
		for _, b := range s.files.buckets {
			each(b.row())
		}
	},
}

func (b Bucket) row() row.Row {
	r := numberRow(bucketTable, b.Since, b.Epoch)
	r.Values[2].Str = b.URL
	r.Values[3].Str = b.Folder
	return r
}

// BucketsOf reads the buckets from among rows of any tables.
func BucketsOf(rows []row.Row) ([]Bucket, error) {
	var s State
	err := loadAll(slices.DeleteFunc(slices.Clone(rows), func(r row.Row) bool { return r.Table != bucketTable }),
		bucketTable, s.loadBucket)
	return s.files.buckets, err
}

func (s *State) loadBucket(v []row.Value) error {
	b := Bucket{uint64(v[0].Int), strings.Clone(v[2].Str), strings.Clone(v[3].Str), uint64(v[1].Int)}
	if b.Since <= s.Bucket().Since || !b.wellFormed() {
		return fmt.Errorf("the bucket of entry %d is out of order, or has a bad URL", b.Since)
	}
	s.files.buckets = append(s.files.buckets, b)
	return nil
}
