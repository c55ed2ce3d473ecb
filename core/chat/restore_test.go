package chat

import "testing"

// One confirmation gives a restored cluster its ancestor's bucket and domain. Setting the same domain
// again confirms nothing.
func TestConfirmRestore(t *testing.T) {
	w := withDomain(t)
	w.issue(testDomain, 1)
	w.operate(SetBucket{URL: "https://s3.test/chat", Folder: "f", Epoch: 1})
	old := w.s.files.Bucket()
	w.operate(SetDomain{Name: testDomain, AccountKey: "key"})
	equal(t, "inherited", w.reload().certificates.Domain().Inherited(old.Since), true)

	equal(t, "confirm", w.operate(ConfirmRestore{Epoch: 2}).Code, OK)
	s := w.reload()
	equal(t, "inherited afterwards", s.certificates.Domain().Inherited(old.Since), false)
	equal(t, "certificate", s.certificates.Domain().Certificate(testDomain).Chain, "chain")
	equal(t, "place", s.files.Bucket().FolderURL(), old.FolderURL())
	equal(t, "epoch", s.files.Bucket().Epoch, 2)

	confirmed := s.files.Bucket()
	w.operate(ConfirmRestore{Epoch: 2})
	equal(t, "repeated", w.s.files.Bucket(), confirmed)
}

// A domain that a restored cluster has chosen itself needs no confirmation, and a cluster with nothing to
// confirm stays as it is.
func TestOwnDomainIsNotInherited(t *testing.T) {
	w := withDomain(t)
	fork := w.s.certificates.Domain().Since
	w.operate(SetDomain{Name: "drill.test", AccountKey: "key"})
	equal(t, "inherited", w.reload().certificates.Domain().Inherited(fork), false)

	w.operate(SetDomain{})
	equal(t, "confirm", w.operate(ConfirmRestore{Epoch: 2}).Code, OK)
	equal(t, "domain", w.reload().certificates.Domain(), nil)
	equal(t, "bucket", w.s.files.Bucket(), Bucket{})
}
