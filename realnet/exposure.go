package realnet

import (
	"slices"

	"parley/core/chat"
	"parley/internal/server/exposure"
)

// exposureState is what logExposure last checked and logged. The loop owns it.
type exposureState struct {
	webURL   string
	settings *chat.Settings
	unchosen *unsafeDefaults
	warning  string
	defaults []string // see Server.safeDefaults
}

// logExposure logs a warning when the server starts with a web app that is open to anyone, or when a change opens it.
// It also logs each safe default when it begins to apply.
func (s *Server) logExposure() {
	webURL, _ := s.page.Load().(string)
	settings := s.settings.Load()
	unchosen := s.choices.unchosen.Load()
	if webURL == s.exposure.webURL && settings == s.exposure.settings && unchosen == s.exposure.unchosen {
		return
	}
	defaults := s.safeDefaults()
	for _, name := range defaults {
		if !slices.Contains(s.exposure.defaults, name) {
			s.log.Warn(exposure.SafeDefault(name))
		}
	}
	effective := *settings
	effective.MinPassword = s.minPassword()
	effective.InviteOnly = effective.InviteOnly || unchosen.openRegistration
	warning := exposure.Warning(webURL, effective)
	if warning != "" && warning != s.exposure.warning {
		s.log.Warn(warning)
	}
	s.exposure = exposureState{webURL, settings, unchosen, warning, defaults}
}
