package linearizability

// Servers close some devices without a client call: idle devices, and devices that the identity provider has signed
// out. A recorder with access to the log can record this as an entry with the op logout. Such an entry has a log
// position but no timestamp, so a history that contains one can be checked only against the order that the positions
// claim (the certificate).

// closingSteps returns the recorded device closings as lease expirations that also close the device. Each one sorts
// after every other operation at the same log position.
func (r *record) closingSteps() (list []*operation) {
	for _, e := range r.closings {
		o := r.expire(e)
		o.call = forever
		list = append(list, o)
	}
	return list
}

func (o *operation) isClosing() bool { return o.op == opExpire && o.call == forever }
