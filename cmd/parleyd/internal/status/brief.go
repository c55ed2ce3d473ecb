package status

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/health"
)

// A terminal shows a healthy cluster on one screen. The brief form omits statistics, but never a warning.

func (v *View) isBrief() bool {
	return v.onScreen && !v.verbose && v.Health == "ok" && v.healthVerdict.State == health.Healthy
}

// printBriefTable prints the servers. It keeps their keys, because clients ask users to compare those.
func (v *View) printBriefTable(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "ID\tADDRESS\tROLE\tSTATE\tFREE\tKEY")
	var versions sharedTexts
	for _, m := range v.Members {
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\n", m.ID, m.Address, m.Role, m.State, freeSpaceText(m), cmp.Or(m.Key, "-"))
		if !m.DetailsHidden {
			versions.add(m.ID, m.Build)
		}
	}
	if err := t.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(w)
	if len(versions) == 1 && len(versions[0].servers) == len(v.Members) {
		fmt.Fprintf(w, "Version: %s, feature level %d\n", versions[0].text, v.Level)
		return nil
	}
	versions.print(w, "Version on %s: %s\n")
	fmt.Fprintf(w, "Feature level: %d\n", v.Level)
	return nil
}

// printActivity prints the state of attachments, notifications, scheduled messages and email. The brief form includes
// only those that may need attention.
func (v *View) printActivity(w io.Writer) {
	all := !v.isBrief()
	if all || v.filesNeedAttention() {
		v.printFiles(w)
	}
	if all || v.WebPush.needsAttention() {
		v.WebPush.print(w)
	}
	v.printIndexBuilds(w)
	if s := v.Scheduled; all || (s != nil && s.Failed+s.Held > 0) {
		s.print(w)
	}
	if m := v.Mail; all || (m != nil && m.Failure != "") {
		m.print(w)
	}
}

func (v *View) filesNeedAttention() bool {
	if v.Files == nil {
		return false
	}
	var warnings strings.Builder
	v.printKeptVersions(&warnings)
	isIncomplete := slices.ContainsFunc(v.Members, func(m MemberView) bool {
		return m.Files != nil && (m.Files.Lacking > 0 || m.Files.Scanning)
	})
	hasWarning := warnings.Len() > 0 || v.pendingChangeText() != ""
	return v.Files.Lost > 0 || v.Files.ReadOnly || isIncomplete || hasWarning
}

func (v *pushView) needsAttention() bool {
	if v == nil || v.Off {
		return false
	}
	return v.Unconfirmed || slices.ContainsFunc(v.Services, func(s pushServiceView) bool { return s.Failure != "" })
}

// printBriefly prints one line for the servers whose erasure is progressing normally, and one for each other reason why
// a server may still hold erased data.
func (v *erasureView) printBriefly(w io.Writer) {
	if v == nil {
		return
	}
	v.printRetention(w)
	v.printReports(w)
	var busy []string
	var delayed sharedTexts
	for _, h := range v.MayHold {
		if h.isRoutine {
			busy = append(busy, h.Server)
		} else {
			delayed.add(h.Server, h.Text)
		}
	}
	if len(busy) > 0 {
		fmt.Fprintf(w, "Erasure: in progress on %s.\n", strings.Join(slices.Compact(busy), ", "))
	}
	for _, d := range delayed {
		fmt.Fprintf(w, "Erasure: pending on %s%s %s\n", strings.Join(d.servers, ", "),
			cli.Either(len(d.servers) == 1, ", which", ", each of which"), d.text)
	}
	v.printOldCopies(w, "Old data")
}

// withoutRoutineCertificates returns the view without the certificates that are valid and renewed automatically.
func (v siteView) withoutRoutineCertificates(now time.Time) *siteView {
	v.Certificates = slices.DeleteFunc(slices.Clone(v.Certificates), func(c certificateView) bool {
		return c.Error == "" && c.RenewAt > now.UnixMilli()
	})
	return &v
}
