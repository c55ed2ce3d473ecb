package slack

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"parley/internal/slack/importer"
	"parley/internal/terminal/overview"
)

// print writes the human-readable import report. The most important parts, the totals and the invites, come last.
func (r importResult) print(to io.Writer, openAuth bool) error {
	w := new(strings.Builder)
	if r.DryRun {
		fmt.Fprintln(w, "Dry run; nothing was changed. An import would do the following.")
		fmt.Fprintln(w)
	}
	if words := relationWords[r.Changes.Export]; words != "" {
		fmt.Fprintf(w, "%s\n\n", words)
	}
	rows := [][]string{{"CONVERSATION", "KIND", "MESSAGES"}}
	for _, c := range r.Conversations {
		if c.Archived {
			c.Kind += ", archived"
		}
		rows = append(rows, []string{c.Name, c.Kind, fmt.Sprint(c.Messages)})
	}
	fmt.Fprintf(w, "%s\n\n", strings.Join(overview.Table(rows), "\n"))
	var adjusted, omitted strings.Builder
	for _, a := range r.Adaptations {
		if a.Kind == importer.Omitted {
			fmt.Fprintln(&omitted, " ", a.Text)
		} else {
			fmt.Fprintln(&adjusted, " ", a.Text)
		}
	}
	if omitted.Len() > 0 {
		fmt.Fprintf(w, "Left out:\n%s\n", &omitted)
	}
	if adjusted.Len() > 0 {
		fmt.Fprintf(w, "Adjustments:\n%s", &adjusted)
		lacksRoots := slices.ContainsFunc(r.Adaptations, func(a importer.Adaptation) bool {
			return a.Kind == "thread"
		})
		if r.DryRun && lacksRoots && r.Changes.Export != importer.OlderExport {
			fmt.Fprintln(w,
				"If you have an export that covers earlier dates, import it first, because replies cannot be reattached to their thread later.")
		}
		fmt.Fprintln(w)
	}
	r.printAccounts(w)
	r.printFiles(w)
	if r.UserGroups+r.Emoji > 0 {
		fmt.Fprintf(w, "User groups: %d. Custom emoji: %d\n", r.UserGroups, r.Emoji)
	}
	fmt.Fprintf(w, "\nMessages: %d read, %d imported, %d skipped\n", r.Read, r.Imported, r.Skipped)
	for _, reason := range slices.Sorted(maps.Keys(r.Reasons)) {
		fmt.Fprintf(w, "  %*d skipped: %s\n", len(fmt.Sprint(r.Skipped)), r.Reasons[reason], reason.Description())
	}
	if r.Already > 0 && !r.onlyVerified {
		fmt.Fprintf(w, "Already imported by an earlier run: %d\n", r.Already)
	}
	r.printVerdict(w)
	if !r.onlyVerified {
		r.printInvites(w, openAuth)
	}
	_, err := io.WriteString(to, w.String())
	return err
}

var relationWords = map[importer.Relation]string{
	importer.LaterExport:    "This is a later export of a workspace that was imported before.",
	importer.OlderExport:    "This export is older than one that was already imported. It only adds what is missing, and restores nobody's access.",
	importer.OtherWorkspace: "This export comes from a different workspace than the earlier import, so it gets separate accounts and rooms.",
}

func (r importResult) printVerdict(w io.Writer) {
	if c := r.Changes; !r.onlyVerified && c.Export != importer.FirstExport &&
		c.Export != importer.OtherWorkspace {
		fmt.Fprintf(w, "New: %s, %s, %s of reactions and pins, %s.\n",
			overview.Count(c.Messages, "message"), overview.Count(c.Edits, "edit"),
			overview.Count(c.Reactions, "change"), overview.Count(c.Files, "file"))
	}
	verdict := r.Verdict()
	if r.DryRun {
		fmt.Fprintln(w, "After this import, "+strings.ToLower(verdict[:1])+verdict[1:])
	} else {
		fmt.Fprintln(w, "The import was checked against the cluster. "+verdict)
	}
}

type labelledCount struct {
	n     int
	words string
}

// listCounts formats counts as in "2 members, 1 guest", omitting zeros.
func listCounts(counts ...labelledCount) string {
	var parts []string
	for _, c := range counts {
		if c.n > 0 {
			parts = append(parts, fmt.Sprint(c.n, " ", c.words))
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "none")
}

func (r importResult) printAccounts(w io.Writer) {
	roles := map[string]int{}
	existing := 0
	var admins []string
	for _, a := range r.Accounts {
		if a.Existing {
			existing++
		} else {
			roles[a.Role]++
			if a.Admin && a.Role == "member" {
				admins = append(admins, a.Name)
			}
		}
	}
	noun := func(role string) labelledCount {
		_, words, _ := strings.Cut(overview.Count(roles[role], role), " ")
		return labelledCount{roles[role], words}
	}
	programs := noun("program")
	programs.words += " without an account"
	fmt.Fprintln(w, "Accounts:", listCounts(noun("member"), noun("guest"), noun("bot"), labelledCount{existing, "matched"},
		labelledCount{roles["deleted"], "deleted"}, programs))
	if len(admins) > 0 {
		fmt.Fprintf(w,
			"  %s administrators become regular members: %s. To promote one: parleyd user role NAME admin\n",
			r.Product, strings.Join(admins, ", "))
	}
}

func (r importResult) printFiles(w io.Writer) {
	f := r.Files
	fmt.Fprintln(w, "Files:", listCounts(labelledCount{f.Imported, "imported"}, labelledCount{f.AtSlack, "left at Slack"},
		labelledCount{f.External, "kept as links to other services"},
		labelledCount{f.Unavailable, "not available"}, labelledCount{f.Earlier, "in messages of an earlier run"},
		labelledCount{f.Missing, "not in the cluster"}))
	switch {
	case f.AtSlack > 0 && r.needsFileChoice:
		fmt.Fprintln(w, "  To import, pass --download-files to include these files, or --skip-files to keep only their names.")
	case f.AtSlack > 0:
		fmt.Fprintln(w,
			"  Only the names of files stored in Slack are imported. To add the files, run the import with --download-files.")
	case f.Unavailable > 0:
		fmt.Fprintln(w, "  Messages keep the names of the files that are not imported.")
	}
}

func (r importResult) printInvites(w io.Writer, openAuth bool) {
	if len(r.Claimable) > 0 {
		fmt.Fprintf(w,
			"\nAfter this import, %s can be claimed by signing in through SSO with the same verified email address.\n",
			overview.Count(len(r.Claimable), "account"))
	}
	r.printEmailed(w)
	waiting := len(r.accountsNeedingInvites()) - len(r.Emailed)
	switch {
	case openAuth:
		fmt.Fprintln(w, "\nThis cluster doesn't use passwords, so users sign in with just their name and need no invite.")
	case r.DryRun && waiting > 0:
		fmt.Fprintf(w, "\nThe import would create %s.\n", overview.Count(waiting, "personal invite"))
	case len(r.Invites) > 0:
		fmt.Fprintln(w,
			"\nPersonal invites. Send each person only their own, because anyone who has it can claim the account. Each works once")
		fmt.Fprintln(w, "within 30 days, in a browser or with parley join. Invites from earlier runs no longer work.")
		var rows [][]string
		for _, in := range r.Invites {
			rows = append(rows, []string{in.Name, cmp.Or(in.Email, "-"), in.Link})
		}
		fmt.Fprintln(w, strings.Join(overview.Table(rows), "\n"))
	}
}
