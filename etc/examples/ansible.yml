# Puts corosync.conf and authkey, which lie beside this playbook, into force on the hosts of the group "cluster".
- hosts: cluster
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Copy the key
      ansible.builtin.copy: {src: authkey, dest: /etc/corosync/authkey, owner: root, mode: "0400"}
    - name: Copy the configuration
      ansible.builtin.template: {src: corosync.conf, dest: /etc/corosync/corosync.conf, mode: "0644", validate: "motetctl config check %s"}
    - name: Ask what it needs
      ansible.builtin.command: motetctl config needs
      register: needs
      changed_when: false
      failed_when: needs.rc not in [0, 10, 11]
    - name: Reload the ring
      ansible.builtin.command: corosync-cfgtool -R
      when: needs.rc == 10
      throttle: 1

- hosts: cluster
  become: true
  gather_facts: false
  serial: 1
  tasks:
    - when: needs.rc == 11
      block:
        - name: See whether the node is in a ring with others
          ansible.builtin.shell: corosync-quorumtool -s | grep '^Nodes:' | grep -vw 1
          register: before
          changed_when: false
          failed_when: false
        - name: Restart it, with what depends on it
          ansible.builtin.systemd: {name: corosync, state: restarted, enabled: true}
        - name: Wait until that ring is whole again
          ansible.builtin.command: corosync-quorumtool -s
          register: after
          changed_when: false
          until: after.rc == 0 and before.stdout in after.stdout_lines
          retries: 30
          delay: 2
          when: before.rc == 0
