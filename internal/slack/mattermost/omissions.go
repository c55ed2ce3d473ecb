package mattermost

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"parley/internal/slack/archive"
	"parley/internal/sys/junkfiles"
)

// This file tells the operator what is left out, by Mattermost's export or by the import.

// counts is what the converter has seen so far.
type counts struct {
	posts, threads int
	countedThreads int // the threads that Mattermost counts as messages
	hasDirectPosts bool

	garbledLines, earlyReplies int
	unknownLines, pluginPosts  map[string]int // by type
	missingEmoji               []string
	usedFiles                  map[*archive.File]bool
}

var (
	membershipNotice = regexp.MustCompile(`^system_.*(join|leave|add_|remove)`)
	omitsPins        = regexp.MustCompile(`^(\d|10\.[01])\.`)
)

func (n *counts) addThread(t *thread) {
	n.posts += 1 + len(t.Replies)
	n.threads++
	if t.Root.Type == "" || !membershipNotice.MatchString(t.Root.Type) {
		n.countedThreads++
	}
}

func (c *converter) adapt(format string, args ...any) {
	c.out.Adapted = append(c.out.Adapted, fmt.Sprintf(format, args...))
}

func (c *converter) omit(format string, args ...any) {
	c.out.Omitted = append(c.out.Omitted, fmt.Sprintf(format, args...))
}

func (c *converter) describeOmissions() {
	c.omit("Mattermost never exports deleted posts, earlier versions of edited posts, reactions to top-level posts in DMs, archived teams, or posts and DMs of permanently deleted users")
	c.omit("Mattermost never exports time zones, bots' memberships, user groups, webhooks, slash commands, bookmarks, drafts, scheduled posts, playbooks or boards")
	hasArchived := slices.ContainsFunc(slices.Collect(maps.Values(c.conversations)), func(in *conversation) bool {
		return bool(in.Archived)
	})
	if !hasArchived {
		c.omit("the export has no archived channels. If there are any, run mmctl export create --include-archived-channels")
	}
	if c.out.Partial {
		c.omit("the export is limited to some teams or channels, so it has no DMs, and may have no custom emoji")
	}
	if info := c.header.Info; info.Generator == serverGenerator && omitsPins.MatchString(info.Version) {
		c.omit("Mattermost exports pins only from release 10.2")
	}
	c.omit("Parley doesn't import profile pictures, passwords, SSO links, roles, preferences, statuses, nicknames, saved posts, followed threads, DM headers, or the display names of teams and channels")
	c.omit("links to posts and to uploaded images still point to Mattermost, because posts have no IDs in the export")
	for _, kind := range slices.Sorted(maps.Keys(c.counts.pluginPosts)) {
		c.omit("%s of the type %.80q: only ordinary text and files are imported, and nothing that was set to burn on read",
			english.Plural(c.counts.pluginPosts[kind], "post", ""), kind)
	}
	if n := c.counts.earlyReplies; n > 0 {
		c.adapt("%s from before the start of the thread got the date of the thread", english.Plural(n, "reply", "replies"))
	}
	if n := c.counts.garbledLines; n > 0 {
		c.adapt("%q is not UTF-8: some characters become \uFFFD in %s", c.lines.Name, english.Plural(n, "line", ""))
	}
	c.describeLosses()
	c.checkCompleteness()
}

// describeLosses reports the content of the export that can't be imported.
func (c *converter) describeLosses() {
	lose := func(n int, one, many string) {
		if n > 0 {
			c.out.Lost = append(c.out.Lost, english.Plural(n, one, many))
		}
	}
	unknown := 0
	for _, kind := range slices.Sorted(maps.Keys(c.counts.unknownLines)) {
		unknown += c.counts.unknownLines[kind]
		c.omit("%s of the unknown type %.80q", english.Plural(c.counts.unknownLines[kind], "line", ""), kind)
	}
	lose(unknown, "line of an unknown type", "lines of unknown types")
	for _, emoji := range c.counts.missingEmoji {
		c.omit("the emoji %.80q, whose image is not in the export", emoji)
	}
	lose(len(c.counts.missingEmoji), "emoji", "emoji")
	for _, a := range c.users {
		c.counts.usedFiles[c.find(a.Picture)] = true
	}
	unused := 0
	for _, name := range slices.Sorted(maps.Keys(c.files)) {
		// The top level has only logs, such as warnings.txt, which lists the files that the importer will report as missing.
		isContent := strings.Contains(name, "/") && !junkfiles.Is(name) && !c.isBare
		if isContent && !c.counts.usedFiles[c.files[name]] {
			unused++
			c.omit("the file %q, which no imported post refers to", name)
		}
	}
	lose(unused, "file of no message", "files of no message")
}

const serverGenerator = "mattermost-server"

// checkCompleteness looks for signs that the JSONL was cut at the end of a line, because the format has no end marker.
// Mattermost writes DMs last, and its counts include deleted posts, so they matter only if the DMs are missing.
func (c *converter) checkCompleteness() {
	expected := int(c.header.Info.Additional.Is.Counts.Is.Posts.Number())
	found := c.counts.threads
	if c.header.Info.Generator == serverGenerator && !c.counts.hasDirectPosts && !c.out.Partial {
		found = c.counts.countedThreads
		for _, in := range c.conversations {
			expected += in.threadsSeen
		}
	}
	if found < expected {
		c.out.Warning = fmt.Sprintf("The export may be truncated: it has %s, but its own counts add up to %d",
			english.Plural(found, "top-level post", ""), expected)
	}
}
