package verbs

import (
	"github.com/spf13/cobra"

	"parley/internal/terminal/cluster"
	"parley/internal/terminal/geotag"
)

// Photos and videos often record where they were taken. That metadata is removed before an upload, unless the user
// passes --keep-location.

func addKeepLocationFlag(cmd *cobra.Command, keep *bool) {
	cmd.Flags().BoolVar(keep, "keep-location", false, "send photos and videos unchanged, including location metadata")
}

// removeLocations removes location metadata from the opened files, and names each file that it changes.
func removeLocations(s *cluster.Session, list []outgoingFile) error {
	for _, f := range list {
		if f.keepLocation {
			continue
		}
		without, found, err := geotag.Remove(f.SectionReader)
		if err != nil {
			return f.readError(err)
		}
		if found {
			f.Source.SectionReader = without
			s.Note("removed the location metadata from the upload of %q; --keep-location sends the original", f.name)
		}
	}
	return nil
}
