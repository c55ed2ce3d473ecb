// Package slacktest generates Slack exports for tests and benchmarks. Each export contains every known quirk of real
// exports (oddities.go) and the requested number of ordinary messages (ordinary.go). It can also write ordinary
// messages in Mattermost's format (mattermost.go). It shares no code with the importer.
package slacktest

import (
	"archive/zip"
	"compress/flate"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// FileToken is the access token in every attachment URL. Tests check that it is never printed or stored.
const FileToken = "xoxe-1111-2222-3333-notarealtoken"

// Counts describes the contents of a generated export.
type Counts struct {
	Records  int // records in the day files of listed conversations
	Messages int // records other than joins, leaves and change notices
}

// WriteFile writes an export with the given number of ordinary messages. The output is deterministic.
func WriteFile(path string, ordinary int) (Counts, error) { return write(path, ordinary, 0) }

// WriteLater writes a later export of the same workspace. It has 1% more messages, and one in 500 of the earlier
// messages has a new edit or reaction.
func WriteLater(path string, ordinary int) (Counts, error) {
	return write(path, ordinary+ordinary/100, 10)
}

func write(path string, ordinary, changedEvery int) (Counts, error) {
	f, err := os.Create(path)
	if err != nil {
		return Counts{}, err
	}
	w := &writer{zip: zip.NewWriter(f)}
	w.zip.RegisterCompressor(zip.Deflate, w.compressor)
	w.writeLists()
	w.writeOddities()
	w.writeOrdinary(ordinary, changedEvery)
	// Sync now, so that writeback doesn't disturb a benchmark.
	return w.counts, errors.Join(w.err, w.zip.Close(), f.Sync(), f.Close())
}

// writer writes an export and accumulates errors in err.
type writer struct {
	zip    *zip.Writer
	flate  *flate.Writer
	counts Counts
	err    error
}

type object = map[string]any

// topFolder imitates the extra folder that appears when users unpack an export and zip it again.
const topFolder = "Example Slack export/"

func (w *writer) compressor(to io.Writer) (_ io.WriteCloser, err error) {
	if w.flate == nil {
		w.flate, err = flate.NewWriter(to, flate.BestSpeed)
	} else {
		w.flate.Reset(to)
	}
	return w.flate, err
}

// addFile adds a zip entry. As in Slack's exports, its name is UTF-8 but the UTF-8 flag is not set.
func (w *writer) addFile(name string, data []byte) {
	to, err := w.zip.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, NonUTF8: true})
	if err == nil {
		_, err = to.Write(data)
	}
	w.err = errors.Join(w.err, err)
}

func (w *writer) addJSON(name string, v any) {
	data, err := json.MarshalIndent(v, "", "    ")
	w.err = errors.Join(w.err, err)
	w.addFile(topFolder+name, data)
}

// pacific is the time zone in which Slack splits messages into day files.
var pacific = time.FixedZone("PST", -8*3600)

// firstDay is the date of the workspace's first messages.
var firstDay = time.Date(2021, time.March, 1, 0, 0, 0, 0, pacific)

func dayFile(folder string, day int) string {
	return folder + "/" + firstDay.AddDate(0, 0, day).Format(time.DateOnly) + ".json"
}

// ts returns the Slack timestamp for the given second of the given day.
func ts(day, second int) string {
	return fmt.Sprintf("%d.%06d", firstDay.Unix()+int64(day*24*3600+second), second%1000*100)
}
