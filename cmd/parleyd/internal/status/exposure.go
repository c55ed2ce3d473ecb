package status

import (
	"fmt"
	"io"
	"slices"

	"parley/core/chat"
	"parley/internal/server/exposure"
	"parley/realnet/wire"
)

func exposureOf(r *wire.StatusReply) string {
	p := r.GetPolicy()
	if p == nil || slices.Contains(r.GetSafeDefaults(), exposure.Registration) {
		return ""
	}
	webURL := r.GetPage()
	if domain := r.GetDomain().GetName(); domain != "" {
		webURL = "https://" + domain
	}
	return exposure.Warning(webURL, chat.Settings{OpenAuth: p.GetOpenAuth(), InviteOnly: p.GetInviteOnly(),
		ClosedRegistration: p.GetClosedRegistration(), RequireProvider: p.GetProviderRequired(),
		MinPassword: int(p.GetMinPassword())})
}

func (v *siteView) addSafeDefaults(r *wire.StatusReply) {
	for _, name := range r.GetSafeDefaults() {
		if !slices.Contains(v.SafeDefaults, name) {
			v.SafeDefaults = append(v.SafeDefaults, name)
			v.safeDefaultNotes = append(v.safeDefaultNotes, exposure.SafeDefault(name))
		}
	}
}

// PrintSafeDefaults explains each setting that a server overrides, and names the command that chooses its value.
func (v *siteView) PrintSafeDefaults(w io.Writer) {
	for _, note := range v.safeDefaultNotes {
		fmt.Fprintln(w, "parleyd: note:", note)
	}
}

// PrintExposure prints a warning if the cluster is open to anyone.
func (v *siteView) PrintExposure(w io.Writer) {
	if v.OpenAccess != "" {
		fmt.Fprintln(w, "parleyd: warning:", v.OpenAccess)
	}
}
