import Testing

@testable import DiscoveryHTTP

@Suite struct NameSourcesTests {
    @Test(arguments: [
        ("", false), ("hosts: files", false), ("hosts: files dns # myhostname", false),
        ("#hosts: dns files\nhosts:\tfiles dns\r\nnetworks: dns files", false),
        ("passwd: files\n hosts:files dns myhostname\n", true),
        ("hosts: files resolve [!UNAVAIL=return] dns", true),
    ])
    func `a source behind DNS hides its failures`(text: String, hides: Bool) {
        #expect(NameSources(nsswitch: text).hidesFailuresOfDNS == hides)
    }
}
