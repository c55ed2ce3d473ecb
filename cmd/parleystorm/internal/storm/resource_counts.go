//go:build linux && (slow || nightly)

package storm

import (
	"io/fs"
	"os"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing/synctest"
)

// This file counts the server resources that neither a goroutine profile nor the status shows: table entries in memory
// and files on disk. It counts everything that it finds, so the leak check covers a new table or file unless that is
// listed as an exception.

// memoryResources counts the entries of the maps and channels that a realnet.Server can reach, and reads its gauges.
// That includes the semaphores for uploads and downloads.
func (m *machine) memoryResources() resourceCounts {
	synctest.Wait() // no goroutine of the server runs until this one blocks
	c := memoryCensus{counts: resourceCounts{}, visited: map[visitedPointer]bool{}}
	c.walk(reflect.ValueOf(m.currentProcess.Load().server.Load()), "")
	return c.counts
}

// uncounted lists the types and fields that may grow with use, with everything that they refer to.
var uncounted = strings.Fields(
	"Server.cfg Server.home Server.machine " + // configuration and replicated state
		"conn known Store.readers checksumCache.byKey Server.zones erasures Index.erasureVersions " + // caches and pools
		"witness View ServerKeys lineage " + // what is known about present and former members
		"News warnings Watch Server.rollbacks Worker.logCounts", // what was logged
)

// gauges lists the integer fields that count resources in use.
var gauges = strings.Fields(`
	Server.joining Service.pendingUploadBytes guests.connsInGracePeriod ConnLimiter.total Index.numWaiters
	Store.pendingRemovalCount peer.linked peer.detoured sender.queued diskState.runningJobs gate.inside
	DiskMonitor.overdueOps Worker.pendingSignIns
`)

type memoryCensus struct {
	counts  resourceCounts
	visited map[visitedPointer]bool
}

type visitedPointer struct {
	address     uintptr
	pointerType reflect.Type
}

// walk visits the value of a field, which is named Type.field.
func (c *memoryCensus) walk(v reflect.Value, field string) {
	switch v.Kind() {
	case reflect.Pointer:
		if at := (visitedPointer{v.Pointer(), v.Type()}); !c.visited[at] {
			c.visited[at] = true
			c.walk(v.Elem(), field)
		}
	case reflect.Interface:
		c.walk(v.Elem(), field)
	case reflect.Struct:
		c.walkStruct(v, field)
	case reflect.Map:
		c.counts["entries in "+field] += int64(v.Len())
		for _, value := range v.Seq2() {
			c.walk(value, field)
		}
	case reflect.Chan:
		if v.Cap() > 1 { // smaller channels are only signals
			c.counts["entries in "+field] += int64(v.Len())
		}
	case reflect.Int, reflect.Int32, reflect.Int64:
		if slices.Contains(gauges, field) {
			c.counts["counted in "+field] += max(v.Int(), -v.Int())
		}
	}
}

func (c *memoryCensus) walkStruct(v reflect.Value, field string) {
	t := v.Type()
	name, _, _ := strings.Cut(t.Name(), "[")
	switch {
	case slices.Contains(uncounted, name):
	case t.PkgPath() == "sync/atomic" && name == "Pointer":
		c.walk(reflect.NewAt(t.Field(0).Type.Elem().Elem(), v.FieldByName("v").UnsafePointer()), field)
	case t.PkgPath() == "sync/atomic":
		c.walk(v.FieldByName("v"), field)
	case strings.HasPrefix(t.PkgPath(), "parley/realnet"), name == "ConnLimiter":
		for i := range t.NumField() {
			if inner := name + "." + t.Field(i).Name; !slices.Contains(uncounted, inner) {
				c.walk(v.Field(i), inner)
			}
		}
	}
}

var (
	attachmentPath = regexp.MustCompile(`^files/[0-9a-f]{2}/[0-9]+-[0-9a-f]+$`)
	previewPath    = regexp.MustCompile(`^files/previews/(.*)\.\w+$`)
	// lastingPath matches the files that are not leaks: small files with fixed names, which can't accumulate, and data
	// that a server keeps for its operator.
	lastingPath = regexp.MustCompile(
		`^(files/)?[a-zA-Z][a-zA-Z._-]*$|^store/node\.db-shm$|^store/before-repair/|^before-recover-`)
)

// addDiskResources counts the files in a server's directory, such as drafts, staged snapshots and attachments that the
// cluster no longer knows.
func (c *virtualCluster) addDiskResources(v *server, held resourceCounts) error {
	status, err := c.statusOf(v)
	if err != nil {
		return err
	}
	held["open files"] = int64(c.machineByServer[v].disk.OpenFiles())
	held["attachments that the cluster doesn't know"] = -status.GetFiles().GetAll().GetFiles()
	held["missing ballast files"] = 1
	held["extra uploaded segments in the spool"] = -1 // the server keeps the last one, to resume from
	held["extra files of receipts in the spool"] = -1 // one file covers the retained segments
	synctest.Wait()
	if err := c.exposeStore(v); err != nil {
		return notRunError{err}
	}
	dir := os.DirFS(v.dir)
	return fs.WalkDir(dir, ".", func(name string, entry fs.DirEntry, err error) error {
		switch preview := previewPath.FindStringSubmatch(name); {
		case err != nil || entry.IsDir():
			return err
		case path.Base(name) == "ballast":
			held["missing ballast files"] = 0
		case attachmentPath.MatchString(name):
			held["attachments that the cluster doesn't know"]++
		case strings.HasPrefix(name, spoolName) && path.Ext(name) == ".shipped":
			held["extra uploaded segments in the spool"]++
		case strings.HasPrefix(name, spoolName) && path.Base(path.Dir(name)) == "receipts":
			held["extra files of receipts in the spool"]++
		case preview != nil:
			if _, err := fs.Stat(dir, "files/"+preview[1]); err != nil {
				held["previews without an attachment"]++
			}
		case !lastingPath.MatchString(name):
			held["files named "+name]++
		}
		return nil
	})
}
