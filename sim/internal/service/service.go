package service

import "parley/sim/internal/cluster"

// Set is the external services of one run.
type Set struct {
	Files   *Files
	Push    *Push
	Mail    *MailRelay
	SSO     *SSO
	Outages *PartialOutages
}

// New creates the services and registers them with the cluster.
func New(cl *cluster.Cluster) Set {
	partial := &PartialOutages{Cluster: cl}
	s := Set{
		Files:   &Files{Cluster: cl, partial: partial},
		Push:    &Push{Cluster: cl, partial: partial},
		Mail:    &MailRelay{Cluster: cl},
		SSO:     &SSO{Cluster: cl, partial: partial},
		Outages: partial,
	}
	s.Files.Reset()
	s.Push.Reset()
	cl.Hooks.ScanFiles = s.Files.scanFiles
	cl.Hooks.StartFileJobs = s.Files.startFileJobs
	cl.Hooks.SendNotifications = s.Push.sendNotifications
	cl.Hooks.SendMails = s.Mail.sendMails
	cl.Hooks.CheckProofs = s.SSO.checkProofs
	return s
}
