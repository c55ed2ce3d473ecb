package linearizability

// Servers close some devices without a client call: idle devices, and devices that the identity provider has signed
// out. A recorder with access to the log can record this as an entry with the op logout. Such an entry has a log
// position but no timestamp, so a history that contains one can be checked only against the order that the positions
// claim (the certificate).

// closingSteps returns an operation for each device that the servers closed without a client call. Each is modelled as
// a lease expiration that also closes the device, and sorts after every other operation at the same log position.
func (r *record) closingSteps() (list []*operation) {
	for _, e := range r.closings {
		o := r.expire(e)
		o.call = forever
		list = append(list, o)
	}
	return list
}

func (o *operation) isClosing() bool { return o.op == opExpire && o.call == forever }
