package chat

import "testing"

// A browser that the provider has only recognized gets in, but approves no terminal until its owner has
// signed in there again.
func TestOldSessionAtTheProviderIsNoFreshProof(t *testing.T) {
	w := withProvider(t)
	recognized := employee("ada")
	recognized.OldSession = true
	w.signIn("desk", recognized, OK)
	w.shows("desk", Prove{}, w.vouched(recognized, InviteHash{}), ProofNeeded)
	w.shows("desk", ApproveDevice{ApprovalCode{1}}, Evidence{}, ProofNeeded)
	w.shows("desk", Prove{}, w.vouched(employee("ada"), InviteHash{}), OK)
	w.shows("desk", ApproveDevice{ApprovalCode{1}}, Evidence{}, OK)
}
