// Package junkfiles recognises the junk files that operating systems, file servers, editors and version control leave
// among a user's files. It uses an explicit list because some hidden files matter: for example, iCloud leaves a
// .NAME.icloud placeholder for a file that it has offloaded.
package junkfiles

import (
	"path"
	"slices"
	"strings"
)

// junkFolders lists folders that contain only junk. The patterns here and in junkFiles are lower-case path.Match
// patterns.
var junkFolders = []string{
	// macOS
	"__macosx", ".appledouble", ".spotlight-v100", ".fseventsd", ".trashes", ".temporaryitems",
	".documentrevisions-v100",
	"$recycle.bin", "system volume information", // Windows
	"lost+found", ".trash", ".trash-*", // Linux
	"@eadir", "#recycle", "#snapshot", "@recycle", ".@__thumb", ".snapshot", ".snapshots", ".zfs", // file servers
	".stfolder", ".stversions", ".dropbox.cache", ".sync", // file sync tools
	".git", ".hg", ".svn", ".idea", ".vscode", ".vs", ".ipynb_checkpoints", // version control and editors
	"paxheader", "paxheaders.*", // extended headers extracted by an old tar
}

var junkFiles = []string{
	".ds_store", "._*", ".localized", "icon\r", ".volumeicon.icns", ".apdisk", ".metadata_never_index", // macOS
	"desktop.ini", "thumbs.db", "ehthumbs.db", "ehthumbs_vista.db", // Windows
	// Windows alternate data streams, as copied to other file systems. WSL shows a colon as U+F03A.
	"*zone.identifier", "*[:\uf03a]$data", "*[:\uf03a]encryptable",
	"*[:\uf03a]com.dropbox.*", "*[:\uf03a]com.apple.*", "*[:\uf03a]afp_*", "*[:\uf03a]sec.endpointdlp",
	"*[:\uf03a]smartscreen",
	// Linux and Android
	".directory", ".hidden", ".nomedia", ".nfs*", ".fuse_hidden*", ".smbdelete*", "pax_global_header",
	".dropbox", ".dropbox.attr", ".stignore", ".sync_*.db*", // file sync tools
	".gitkeep", ".keep", ".gitignore", ".gitattributes", ".hgignore", // version control
	"*~", ".*.sw[a-p]", ".*.kate-swp", ".#*", "#*#", "~$*", ".~lock.*#", // editor backups and locks
}

// Is reports whether a slash-separated path is a junk file or is inside a junk folder.
func Is(name string) bool { return InFolder(name) || matches(junkFiles, path.Base(name)) }

// InFolder reports whether a slash-separated path is a junk folder or is inside one.
func InFolder(name string) bool {
	return slices.ContainsFunc(strings.Split(name, "/"), func(part string) bool { return matches(junkFolders, part) })
}

func matches(patterns []string, name string) bool {
	name = strings.ToLower(name)
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		is, _ := path.Match(pattern, name) // the patterns are valid
		return is
	})
}
