extension Registry {
    /// `app`: only those that keep an instance of this app out.
    func maintenances(of app: AppKey?) -> [MachineMaintenance] {
        guard machines.hasRecords else { return [] }
        let envs = app.map { [$0.packed.copy($0.env)] } ?? Array(Set(census.counts.keys.map(\.env)))
        return envs.flatMap(maintenanceRecords(in:)).compactMap { record in
            guard let host = ExternalIDs(record.content)?.machine else { return nil }
            let services = machines.services(of: host, env: record.key.packed.copy(record.key.env))
                .map { self[$0] }
                .filter { service in
                    (app == nil || service.key.app == app)
                        && service.conditions.machine?.records.contains { $0 === record } == true
                }
            if app != nil, services.isEmpty { return nil }
            return MachineMaintenance(record: record, machine: Array(host), services: services)
        }.sorted { $0.record.key.packed.precedes($1.record.key.packed) }
    }

    private func maintenanceRecords(in env: [UInt8]) -> [Instance] {
        guard let key = AppKey(env: env, appid: MachineRecords.appID),
            let app = findApp(key.packed.span).map({ apps[Int($0)] }),
            app.states[.serving] < app.states.total
        else { return [] }
        let prefix = Array("\(MachineRecords.maintenanceID)@".utf8)
        return app.zones.lazy.flatMap(\.members).map(\.instance).filter {
            $0.ownStatus != .up && $0.key.packed[$0.key.hostname.range].starts(with: prefix)
        }
    }
}
