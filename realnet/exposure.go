package realnet

import (
	"parley/core/chat"
	"parley/internal/exposure"
)

// exposureState is what logExposure last checked and logged. The loop owns it.
type exposureState struct {
	webURL   string
	settings *chat.Settings
	warning  string
}

// logExposure logs a warning when the server starts with a web app that is open to anyone, or when a change opens it.
func (s *Server) logExposure() {
	webURL, _ := s.page.Load().(string)
	settings := s.settings.Load()
	if webURL == s.exposure.webURL && settings == s.exposure.settings {
		return
	}
	effective := *settings
	effective.MinPassword = s.minPassword()
	warning := exposure.Warning(webURL, effective)
	if warning != "" && warning != s.exposure.warning {
		s.log.Warn(warning)
	}
	s.exposure = exposureState{webURL, settings, warning}
}
