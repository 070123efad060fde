import { noFacts } from "./no-facts.ts";

/**
 * For programs that run Ansible's plugins, behind kinds-program.ts. A plugin may open the cache of facts by itself, as
 * `constructed` does, and would take what hosts have said for templates. Since 2.19 that is data anyway, and Ansible
 * keeps files of its own there.
 */
export const cachedFactsProgram = `
def guard_cached_facts():
    import re
    from ansible.utils.unsafe_proxy import wrap_var
    usual_cache, usual_unsafe = loader.cache_loader.get, template.AnsibleContext._is_unsafe
    # A host can write what Ansible's JSON takes for a vault text, and that carries no mark.
    def unforged(value):
        if ciphertext(value) is not None: return {'__ansible_vault': ciphertext(value)}
        if isinstance(value, Mapping): return {k: unforged(v) for k, v in value.items()}
        return [unforged(v) for v in value] if isinstance(value, list) else value
    # An earlier version, or another program, may have kept names that no host may set.
    def allowed(facts):
        if not isinstance(facts, Mapping): return facts
        return {k: v for k, v in facts.items() if not re.match(${JSON.stringify(noFacts.source)}, str(k))}
    def only_ours(cache):
        load, keys = cache._load, cache.keys
        def load_ours(path):
            with open(path, 'rb') as held:
                if os.fstat(held.fileno()).st_uid not in (0, os.geteuid()): raise PermissionError('it belongs to another user')
                return load('/dev/fd/%d' % held.fileno())
        def contains(host):
            try: cache.get(host)
            except KeyError: return False
            return True
        usual_contains = cache.contains
        cache._load, cache.contains = load_ours, lambda host: usual_contains(host) and contains(host)
        cache.keys = lambda: list(filter(contains, keys()))
    def cache_of(name, *args, **options):
        cache = usual_cache(name, *args, **options)
        # An inventory plugin's cache of what it has found comes with options.
        if cache is None or options: return cache
        read = cache.get
        cache.get = lambda host: wrap_var(allowed(unforged(read(host))))
        if hasattr(cache, '_load'): only_ours(cache)
        return cache
    # What is made of a mapping is data also if only its keys are.
    def is_unsafe(self, value):
        return usual_unsafe(self, value) or isinstance(value, dict) and any(hasattr(k, '__UNSAFE__') for k in value)
    loader.cache_loader.get, template.AnsibleContext._is_unsafe = cache_of, is_unsafe
if not is_new: guard_cached_facts()
`.trim();
