package slack

import (
	"io"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/slack/importer"
)

// An import fails if a download did. A dry run doesn't, and neither does a file that was deleted in Slack.
func TestFailedDownloadFailsTheImport(t *testing.T) {
	for _, c := range []struct {
		files  importer.Files
		dryRun bool
		want   int
	}{
		{importer.Files{Unavailable: 1, FailedDownloads: 1}, false, cli.ExitNo},
		{importer.Files{Unavailable: 1, FailedDownloads: 1}, true, cli.ExitOK},
		{importer.Files{Unavailable: 1, AtSlack: 1}, false, cli.ExitOK},
	} {
		result := importResult{DryRun: c.dryRun, Report: &importer.Report{Files: c.files}}
		if got := cli.Report(result.incompleteImportError(), io.Discard); got != c.want {
			t.Errorf("%+v exits with %d", c, got)
		}
	}
}
