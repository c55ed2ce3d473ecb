package status

import (
	"fmt"
	"io"

	"parley/core/chat"
	"parley/internal/exposure"
	"parley/realnet/wire"
)

func exposureOf(r *wire.StatusReply) string {
	p := r.GetPolicy()
	if p == nil {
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

// PrintExposure prints a warning if the cluster is open to anyone.
func (v *siteView) PrintExposure(w io.Writer) {
	if v.OpenAccess != "" {
		fmt.Fprintln(w, "parleyd: warning:", v.OpenAccess)
	}
}
