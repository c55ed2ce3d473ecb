//go:build slow || nightly

package browser

import (
	"bytes"
	"image"
	"reflect"
	"slices"
	"testing"

	"parley/internal/testing/geotagtest"
	"parley/internal/testing/tier"
)

// What servers get of a photo or a video has no location, and the same length, pixels, orientation and camera. Other
// files stay as they are.
func TestLocationIsRemoved(t *testing.T) {
	tier.Nightly(t, "page")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	room, _ := ada.roomAndThread()
	var located []diskFile
	for _, f := range geotagtest.Files() {
		located = append(located, onDisk(t, f.Name, f.Bytes))
	}
	others := []diskFile{
		onDisk(t, "photos.tar", slices.Concat(make([]byte, 512), geotagtest.JPEG())),
		onDisk(t, "cut off.jpg", geotagtest.JPEG()[:40]),
	}
	room.choose(slices.Concat(located, others)...)
	ada.sees(".notes", "and 3 more")
	ada.keys("\r")
	ada.until(latestMessages + ".length === 1")
	got := value[[]struct {
		Width, Height int
		Bytes         []byte
	}](ada, `Promise.all(`+latestMessages+`[0].files.map(async (f) =>
		({ ...f, bytes: btoa(String.fromCharCode(...new Uint8Array(await (await fetch('/api/files/' + f.key)).arrayBuffer()))) })))`)

	const (
		place    = geotagtest.Place
		harmless = geotagtest.Harmless
	)
	for i, f := range located {
		if b := got[i].Bytes; bytes.Contains(b, []byte(place)) || len(b) != len(f.bytes) ||
			bytes.Count(b, []byte(harmless)) != bytes.Count(f.bytes, []byte(harmless)) {
			t.Errorf("%s has become %q", f.path, b)
		}
	}
	for i, f := range located[:2] {
		before, _, err := image.Decode(bytes.NewReader(f.bytes))
		check(t, err)
		after, _, err := image.Decode(bytes.NewReader(got[i].Bytes))
		check(t, err)
		if !reflect.DeepEqual(before, after) {
			t.Errorf("%s has other pixels", f.path)
		}
	}
	if photo := got[0]; photo.Width != 240 || photo.Height != 320 {
		t.Errorf("the photo is shown with %d×%d pixels, want 240×320", photo.Width, photo.Height)
	}
	for i, f := range others {
		if !bytes.Equal(got[len(located)+i].Bytes, f.bytes) {
			t.Errorf("%s was changed", f.path)
		}
	}
}
