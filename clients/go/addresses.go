package lockkeeper

import (
	"context"
	"math/rand/v2"
	"net"
	"regexp"
	"strconv"
	"strings"
)

var (
	bracketedList = regexp.MustCompile(`(?s)^\[(\s*["'].*|[^[\]]*,[^[\]]*)\]$`)
	listItem      = regexp.MustCompile(`[^,;\s"'“”‘’]+`)
	decoration    = regexp.MustCompile(`(?i)^((grpc|http|tcp|redis|lockkeeper)://|dns:///)|/$`)
	srvAddress    = regexp.MustCompile(`^srv:(_[\w-]+\._tcp\.([\w.-]+))$`)
)

// parseAddresses accepts the list formats described in docs/reference/configuration.md.
func parseAddresses(text string) ([]string, error) {
	addresses := listItem.FindAllString(bracketedList.ReplaceAllString(unquote(text), "$1"), -1)
	if len(addresses) == 0 {
		return nil, invalid("no address given; name at least one node as host:port")
	}
	for i, written := range addresses {
		addresses[i] = decoration.ReplaceAllString(written, "")
		if problem := addressProblem(addresses[i]); problem != "" {
			return nil, invalid("%q is not a host:port address: it %s; write, for example, 10.0.0.4:7101", written, problem)
		}
	}
	return addresses, nil
}

func addressProblem(address string) string {
	host, port, _ := net.SplitHostPort(address)
	number, err := strconv.ParseUint(port, 10, 16)
	switch {
	case srvAddress.MatchString(address):
		return ""
	case strings.Contains(address, "://"):
		// Ignoring "https" would send in plaintext what the user expects to be encrypted.
		return "has a scheme (leave it out: Config.TLS turns TLS on)"
	case strings.ContainsAny(address, "/@"):
		return "has a path or a user name"
	case strings.Count(address, ":") > 1 && address[0] != '[':
		return "needs brackets around the IPv6 address"
	case port == "":
		return "has no port"
	case host == "":
		return "has no host"
	case err != nil || number == 0:
		return "has a port that is not from 1 to 65535"
	}
	return ""
}

// resolve returns the name that the node's certificate must have, and the endpoints to dial, shuffled so that one
// frozen node does not get every attempt.
func resolve(ctx context.Context, address string) (name string, endpoints []string, err error) {
	if srv := srvAddress.FindStringSubmatch(address); srv != nil {
		_, records, err := net.DefaultResolver.LookupSRV(ctx, "", "", srv[1])
		for _, i := range rand.Perm(len(records)) {
			endpoints = append(endpoints, net.JoinHostPort(records[i].Target, strconv.Itoa(int(records[i].Port))))
		}
		// SRV targets can be forged, so the certificate must match the domain that the user wrote.
		return srv[2], endpoints, err
	}
	name, port, _ := net.SplitHostPort(address)
	hosts, err := net.DefaultResolver.LookupHost(ctx, name)
	for _, i := range rand.Perm(len(hosts)) {
		endpoints = append(endpoints, net.JoinHostPort(hosts[i], port))
	}
	return name, endpoints, err
}
