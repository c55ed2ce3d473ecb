package main

import (
	"fmt"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

const indexPage = "docs/README.md"

var (
	// codeOrLink also matches code, so that link syntax inside an example is skipped. Its groups are a link's opening
	// and its target without the anchor.
	codeOrLink = regexp.MustCompile("(?ms)^ *```.*?^ *```|``[^\n]*?``|`[^`\n]*`|" + `(\]\(|src=")([^)"#\s]+)`)
	indexEntry = regexp.MustCompile(`^- \[[^\]]+\]\(([^)#]+\.md)\)`)
	pageTitle  = regexp.MustCompile(`(?m)^# (.+)`)
)

// collect returns mdBook's sources by path: the index, every file reachable from it, and the navigation.
func collect(repo fs.FS) (map[string]string, error) {
	files := map[string]string{}
	type link struct{ from, to string }
	for queue := []link{{"the site", indexPage}}; len(queue) > 0; queue = queue[1:] {
		name := queue[0].to
		if _, done := files[sitePath(name)]; done {
			continue
		}
		data, err := fs.ReadFile(repo, name)
		if err != nil {
			return nil, fmt.Errorf("follow a link in %s: %w", queue[0].from, err)
		}
		content := string(data)
		var targets []string
		if path.Ext(name) == ".md" {
			content, targets = rewriteLinks(name, content)
		}
		files[sitePath(name)] = content
		for _, target := range targets {
			queue = append(queue, link{name, target})
		}
	}
	files["SUMMARY.md"] = navigation(files)
	return files, nil
}

// sitePath maps a repository path to a site path. Source files get the extension .txt, so that browsers display them
// instead of downloading them.
func sitePath(name string) string {
	name, inManual := strings.CutPrefix(name, "docs/")
	if !inManual {
		name = "source/" + strings.TrimPrefix(name, ".") // static hosts omit hidden directories such as .ci
	}
	if path.Base(name) == "README.md" {
		return path.Join(path.Dir(name), "index.md")
	}
	if slices.Contains([]string{".md", ".png", ".svg", ".json"}, path.Ext(name)) {
		return name
	}
	return name + ".txt"
}

// rewriteLinks points a page's relative links at site paths, and returns the repository paths of their targets.
func rewriteLinks(page, text string) (rewritten string, targets []string) {
	toRoot := strings.Repeat("../", strings.Count(sitePath(page), "/"))
	rewritten = codeOrLink.ReplaceAllStringFunc(text, func(match string) string {
		groups := codeOrLink.FindStringSubmatch(match)
		if groups[2] == "" || strings.Contains(groups[2], ":") {
			return match
		}
		target := path.Join(path.Dir(page), groups[2])
		targets = append(targets, target)
		return groups[1] + toRoot + sitePath(target)
	})
	return rewritten, targets
}

// navigation returns SUMMARY.md, with the sections and list items of the index. mdBook renders only the pages listed
// there, so all other pages follow in a collapsed group.
func navigation(files map[string]string) string {
	index := sitePath(indexPage)
	listed := map[string]bool{index: true}
	var out strings.Builder
	fmt.Fprintf(&out, "# Summary\n\n[Overview](%s)\n", index)
	for line := range strings.Lines(files[index]) {
		if section, ok := strings.CutPrefix(line, "## "); ok {
			fmt.Fprintf(&out, "\n# %s\n", section)
		}
		if entry := indexEntry.FindStringSubmatch(line); entry != nil && !listed[entry[1]] {
			listed[entry[1]] = true
			fmt.Fprintln(&out, entry[0])
		}
	}
	fmt.Fprintln(&out, "- [Notes in the source tree]()")
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if path.Ext(name) != ".md" || listed[name] {
			continue
		}
		title := name
		if heading := pageTitle.FindStringSubmatch(files[name]); heading != nil {
			title = heading[1]
		}
		fmt.Fprintf(&out, "  - [%s](%s)\n", title, name)
	}
	return out.String()
}
