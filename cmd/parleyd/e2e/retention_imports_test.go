package e2e

import (
	"fmt"
	"os"
	"testing"
	"testing/fstest"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// A retention says that old imported messages stay. They go when the operator has them age by their dates, and the
// young one stays.
func TestRetentionOfImportedMessages(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Size: 1})
	c.Upgraded()
	o := operatorCLI{t: t, dir: c.Dir(0)}
	export := t.TempDir()
	err := os.CopyFS(export, fstest.MapFS{
		"users.json":    {Data: []byte(`[{"id":"U1","name":"ada"}]`)},
		"channels.json": {Data: []byte(`[{"id":"C1","name":"ops","members":["U1"]}]`)},
		"ops/2019-06-08.json": {Data: fmt.Appendf(nil, `[{"user":"U1","ts":"1560000000.000100","text":"a"},
			{"user":"U1","ts":"1560000001.000100","text":"b"}, {"user":"U1","ts":"%d.000100","text":"c"}]`, time.Now().AddDate(0, 0, -80).Unix())},
	})
	if err != nil {
		t.Fatal(err)
	}
	const stay = "2 imported messages with an older date will stay"
	o.sees("retention 365 --yes --all-rooms", cli.ExitOK, "No messages are that old yet")
	o.sees("import slack "+export, cli.ExitOK, stay)
	o.sees("retention ops 90 --yes", cli.ExitOK, stay)
	o.sees("retention", cli.ExitOK, stay)
	o.sees("retention --imported yes", cli.ExitUsage, "must be by-date or from-import")
	o.sees("retention 5 --imported by-date", cli.ExitUsage, "a separate command")
	o.sees("retention --imported by-date", cli.ExitUsage, "immediately erases 2 messages")
	o.sees("room delete ops", cli.ExitUsage, "erases 3 messages")
	o.sees("retention --imported by-date --yes", cli.ExitOK, "is counted from their original dates")
	c.Until("the erasure", func() bool { return c.Status(0).GetErasure().GetLast() > 0 })
	o.sees("room delete ops", cli.ExitUsage, "erases 1 message.")
	o.sees("retention ops 70", cli.ExitUsage, "This erases 1 message now")
	o.sees("retention --imported from-import", cli.ExitOK, "counted from the time of the import")
	o.sees("retention ops 70", cli.ExitUsage, "1 imported message with an older date will stay")
}
