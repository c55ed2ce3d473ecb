package chat

// ConfirmRestore is an operator's word that a restored cluster replaces the one that it was made from. People practise restores beside
// the live cluster. So until this command a restored cluster changes nothing outside its servers that it has inherited: it only reads
// the bucket, orders no certificates, refreshes no sign-ins, and sends no notifications. It also holds the scheduled messages.
// Whatever else reaches outside the cluster must wait for it, too.
type ConfirmRestore struct {
	Epoch uint64 // of the restored cluster
}

func (ConfirmRestore) info() Info {
	return Info{Kind: 48, Name: "confirmrestore", Level: Teams, From: FromOperators, Rate: Unlimited, WhenDiskIsShort: true}
}
func (c ConfirmRestore) appendTo(b []byte) []byte { return appendNumber(b, c.Epoch) }
func (ConfirmRestore) decode(r *reader) Command   { return ConfirmRestore{Epoch: r.number()} }
func (ConfirmRestore) audit(*Outcome) string {
	return "confirmed that this cluster replaces the one that it was restored from"
}

func (c ConfirmRestore) apply(s *State, x execution) {
	SetBucket{URL: s.Bucket().URL, Epoch: c.Epoch}.apply(s, x)
	s.confirmWebPush(c.Epoch, x.out)
	s.confirmProvider(c.Epoch)
	s.Schedules().confirmRestore(x.at, c.Epoch)
	if s.domain != nil {
		next := s.domain.clone()
		next.Since = x.at.Index
		s.putDomain(next)
	}
}
