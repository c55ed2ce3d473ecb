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
	posts, unusedFiles         int
	garbledLines, earlyReplies int
	unknownLines, pluginPosts  map[string]int // by type
	missingEmoji               []string
	usedFiles                  map[*archive.File]bool
}

var (
	membershipNotice = regexp.MustCompile(`^system_.*(join|leave|add_|remove)`)
	omitsPins        = regexp.MustCompile(`^(\d|10\.[01])\.`)
)

func (c *converter) adapt(format string, args ...any) {
	c.out.Adapted = append(c.out.Adapted, fmt.Sprintf(format, args...))
}

func (c *converter) omit(format string, args ...any) {
	c.out.Omitted = append(c.out.Omitted, fmt.Sprintf(format, args...))
}

func (c *converter) describeOmissions() {
	c.omit("Mattermost never exports deleted posts, earlier versions of edited posts, reactions to top-level posts in DMs, archived teams, or posts and DMs of permanently deleted users")
	c.omit("Mattermost never exports time zones, bots' memberships, user groups, webhooks, slash commands, bookmarks, channel banners, drafts, scheduled posts, message priorities, acknowledgements, custom profile fields, playbooks or boards")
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
	c.omit("Parley doesn't import profile pictures, passwords, SSO links, roles, preferences, statuses, nicknames, saved posts, followed threads, unread counts, DM headers, bots' owners, the descriptions of teams and bots, or the display names of teams and channels")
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
	for _, name := range slices.Sorted(maps.Keys(c.files)) {
		// The top level has only logs, such as warnings.txt, which lists the files that the importer will report as missing.
		isContent := strings.Contains(name, "/") && !junkfiles.Is(name) && !c.isBare
		if isContent && !c.counts.usedFiles[c.files[name]] {
			c.counts.unusedFiles++
			c.omit("the file %q, which no imported post refers to", name)
		}
	}
	lose(c.counts.unusedFiles, "file of no message", "files of no message")
}

const serverGenerator = "mattermost-server"

// checkCompleteness looks for signs that the JSONL was cut at the end of a line. The format has no end marker, and a
// failed export job can leave a valid zip. Mattermost writes DMs after channels, so only the last of those sections can
// be incomplete. Its counts include deleted posts, so a small deficit proves nothing if the DMs have started.
func (c *converter) checkCompleteness() error {
	if c.header.Info.Generator != serverGenerator {
		return nil
	}
	all := slices.Collect(maps.Values(c.conversations))
	hasDMs := slices.ContainsFunc(all, func(in *conversation) bool { return in.Team == "" })
	var found, expected int
	for _, in := range all {
		if !hasDMs || in.Team == "" {
			found += in.threads
			expected += in.threadsSeen
		}
	}
	section := "channels"
	if hasDMs {
		section = "DMs"
	}
	sign := fmt.Sprintf("counts %s in %s, including deleted ones, but contains %d",
		english.Plural(expected, "top-level post", ""), section, found)
	lacksDMs := (!hasDMs || found == 0) && !c.out.Partial
	hasCounts := slices.ContainsFunc(all, func(in *conversation) bool { return in.threadsSeen > 0 })
	isTruncated := c.counts.unusedFiles > 0
	switch {
	case found < expected:
		isTruncated = isTruncated || lacksDMs || 2*found < expected
	case lacksDMs && hasCounts:
		sign = "ends without any DMs"
		isTruncated = isTruncated || !c.isZip
	default:
		return nil
	}
	if isTruncated && !c.NotTruncated {
		return newError(exportAgainHint+". If you are sure that it is complete, pass --not-truncated",
			"%q seems to be truncated: it %s", c.lines.Name, sign)
	}
	c.omit("the export %s, so it might be truncated", sign)
	return nil
}
