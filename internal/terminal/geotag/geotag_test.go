package geotag

import (
	"bytes"
	"image"
	"io"
	"reflect"
	"testing"
	"testing/iotest"

	"parley/internal/testing/geotagtest"
)

func without(t *testing.T, file []byte) ([]byte, bool) {
	r, found, err := Remove(io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file))))
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(iotest.HalfReader(r))
	if err != nil {
		t.Fatal(err)
	}
	return b, found
}

// Each format loses its location, and keeps its pixels and its camera. An archive of it stays as it is.
func TestRemoveLocation(t *testing.T) {
	place := []byte(geotagtest.Place)
	harmless := []byte(geotagtest.Harmless)
	for _, f := range geotagtest.Files() {
		got, found := without(t, f.Bytes)
		if !found || bytes.Contains(got, place) || bytes.Count(got, harmless) != bytes.Count(f.Bytes, harmless) {
			t.Errorf("%s has become %q", f.Name, got)
		}
		before, _, _ := image.Decode(bytes.NewReader(f.Bytes))
		if after, _, err := image.Decode(bytes.NewReader(got)); !reflect.DeepEqual(before, after) {
			t.Errorf("%s has other pixels: %v", f.Name, err)
		}
		if _, again := without(t, got); again {
			t.Errorf("%s still counts as having a location", f.Name)
		}
		if _, found := without(t, append(make([]byte, 512), f.Bytes...)); found {
			t.Errorf("an archive with %s is changed", f.Name)
		}
	}
}

// Any file keeps its length, and is changed exactly if a location is reported.
func FuzzRemove(f *testing.F) {
	for _, file := range geotagtest.Files() {
		for _, size := range []int{0, 11, 40, 600} {
			f.Add(file.Bytes[:min(size, len(file.Bytes))])
		}
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		if got, found := without(t, file); len(got) != len(file) || found == bytes.Equal(got, file) {
			t.Errorf("found: %t, and the file has become %q", found, got)
		}
	})
}
